// Package virtual runs the real schedulers and workers in virtual time: in one
// process, on the fake broker with a network in memory, under testing/synctest.
// Hours pass in seconds. Members are killed and cut off, and test/sim/check
// judges the result. The promises about time are tested here too, to the
// millisecond, because a busy machine cannot make a run late in virtual time.
//
// It cannot show everything: a frozen process keeps its clock here, and
// transactions take no time. Use test/faults/soak for that.
//
//	SPAN=24h SEED=7 go test -tags synctests ./test/sim/virtual/ -run Hours
//
// # Every answer of Kafka
//
// TestEveryAnswer runs whole processes, including a server, behind a relay that replaces
// the brokers' answers. Start with table_test.go, which lists the errors and the other
// faults. trial_test.go has the course of one world, and judge_test.go what must hold.
//
//	go test -tags synctests ./test/sim/virtual/ -run EveryAnswer -rows EndTxn-after -alone -logs
package virtual
