// Package notices compares the notices of a real shard with a model of the manual, on random histories.
//
// The model (model_test.go) knows what people have asked for, and what the ledger says about the runs. It shares
// no code with package notice. The judge (judge_test.go) requires three things:
//
//   - An event or a condition outside a mute reaches its targets.
//   - Nothing false is sent.
//   - Each incident is resolved.
//
// The generator (generate_test.go) must bring each pair of features together, and must know each field of a job.
package notices
