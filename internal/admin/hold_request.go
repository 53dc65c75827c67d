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
	// HoldNamed keeps all commands of a job from starting, and HoldRelease ends that.
	HoldNamed   HoldVerb = "hold"
	HoldRelease HoldVerb = "release"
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
	// Name is that of a named hold.
	Name string
	// Reason goes into the audit record of a pause. A resume with a reason ends only a pause that has it.
	Reason string
	// Until is the end of a pause or a mute. A pause may have none.
	Until time.Time
	// Bulk says that the job was selected with others, as by a pattern. The request then does not
	// shorten a pause or a mute, and keeps the reason of a pause.
	Bulk bool
	// Key is an idempotency key, as in RunOptions.
	Key string
	SendOptions
}

// The values of the header Prefer. Older servers ignore them.
const (
	// PreferKeepLonger stands for HoldRequest.Bulk.
	PreferKeepLonger = "keep-longer"
	// PreferAsync asks a server not to wait for recalls.
	PreferAsync = "respond-async"
)
