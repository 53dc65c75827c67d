package admin

import "time"

// AdjustVerb is what an AdjustRequest does.
type AdjustVerb string

// The verbs.
const (
	// AdjustPause makes a job skip its due times, also those that wait to start.
	AdjustPause AdjustVerb = "pause"
	// AdjustResume ends a requested pause, or one after failures.
	AdjustResume AdjustVerb = "resume"
	// AdjustHold keeps all commands of a job from starting, and AdjustRelease ends that.
	AdjustHold    AdjustVerb = "hold"
	AdjustRelease AdjustVerb = "release"
	// AdjustSkip skips the job's next due time. Its receipt has that time, and so has that of AdjustUnskip.
	AdjustSkip   AdjustVerb = "skip"
	AdjustUnskip AdjustVerb = "unskip"
	// AdjustMute holds back the job's notices.
	AdjustMute   AdjustVerb = "mute"
	AdjustUnmute AdjustVerb = "unmute"
)

// AdjustRequest pauses, skips or mutes a job, or undoes that.
type AdjustRequest struct {
	Verb AdjustVerb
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

// MaxHoldAll is how many jobs a request to the API may hold or release.
const MaxHoldAll = 1000

// The values of the header Prefer.
const (
	// PreferKeepLonger stands for AdjustRequest.Bulk.
	PreferKeepLonger = "keep-longer"
	// PreferAsync asks a server not to wait for recalls.
	PreferAsync = "respond-async"
)
