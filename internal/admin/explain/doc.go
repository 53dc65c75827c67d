// Package explain puts runs into words, for commands, the API and the pages alike. None of that is stored.
//
//   - FollowChain follows a wait for dependencies to its cause, and Chain.Advice says what to do about it.
//   - Timeline tells the story of a run.
//   - FindWaits asks a reader for what package waits needs to say what runs wait for.
package explain
