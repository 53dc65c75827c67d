// Package explain puts runs into words, for commands, the API and the pages alike. None of that is stored.
//
//   - Situation.WaitOf says what a run waits for, from its events, the heartbeats and the running runs.
//     Backends only supply WaitSources.
//   - FollowChain follows a wait for needs to its cause, and Chain.Advice says what to do about it.
//   - Timeline tells the story of a run.
package explain
