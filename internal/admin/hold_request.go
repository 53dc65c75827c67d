package admin

import "time"

// HoldVerb is what a HoldRequest does. It is also the end of its route.
type HoldVerb string

// The verbs.
const (
	// HoldPause makes a job skip its due times, also those that wait to start.
	HoldPause HoldVerb = "pause"
	// HoldResume ends a requested pause, or one after failures.
	HoldResume HoldVerb = "resume"
	// HoldSkip skips the job's next due time. Its receipt has that time, and so has that of HoldUnskip.
	HoldSkip   HoldVerb = "skip"
	HoldUnskip HoldVerb = "unskip"
	// HoldMute holds back the job's notices.
	HoldMute   HoldVerb = "mute"
	HoldUnmute HoldVerb = "unmute"
)

// HoldRequest pauses, skips or mutes a job, or undoes that.
type HoldRequest struct {
	Verb HoldVerb
	Job  string
	// Reason goes into the audit record of a pause. It may be empty.
	Reason string
	// Until is the end of a pause or a mute. A pause may have none.
	Until time.Time
	// KeepLonger says that Until does not shorten a pause or a mute. The shard decides that, because the state lacks
	// one that still waits for a scheduler.
	KeepLonger bool
	// Key is an idempotency key, as in RunOptions.
	Key string
	SendOptions
}

// The values of the header Prefer. Older servers ignore them.
const (
	// PreferKeepLonger stands for HoldRequest.KeepLonger.
	PreferKeepLonger = "keep-longer"
	// PreferAsync asks a server not to wait for recalls.
	PreferAsync = "respond-async"
)
