// Package explain has the answers of `belfry explain`, for commands, the API and the pages alike. None of them is stored.
//
//   - An Explainer says what has happened to each due time of a job in a period. Unlike a list of runs, it also covers the
//     due times that were skipped or have no record at all. It looks at no more than MaxDueTimes.
//   - FollowChain follows a wait for dependencies to its cause, and Chain.Advice says what to do about it.
//   - Timeline tells the story of a run.
//   - FindWaits asks a reader for what package waits needs to say what runs wait for.
package explain
