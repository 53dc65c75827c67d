package admin

import "time"

// AcceptedClock is the result of Writer.AcceptClock.
type AcceptedClock struct {
	Jobs       int       `json:"jobs" doc:"Number of jobs that were waiting."`
	Schedulers int       `json:"schedulers,omitzero" doc:"Number of schedulers on which all jobs were waiting, after a clock jump or a boot. Their jobs are not counted."`
	Time       time.Time `json:"time,omitzero" doc:"The time that their scheduler has shown. Absent if no job was waiting."`
}
