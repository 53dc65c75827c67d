package run

import (
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// NoticeType is the type of a record in the notices topic.
type NoticeType string

// The types. Shards write notices. Servers write whether they delivered them to
// each target.
const (
	NoticeTold      NoticeType = "notice"
	NoticeDelivered NoticeType = "delivered"
	NoticeGivenUp   NoticeType = "given_up"
)

// Notice is a record in the notices topic, keyed by job name: a notice, or the
// result of its delivery to a target, which has the same ID.
type Notice struct {
	V    int        `json:"v"`
	Type NoticeType `json:"type" bound:"word"`

	// ID is derived from the cause, so the same cause always has the same ID.
	ID      string    `json:"id" bound:"id"`
	Job     string    `json:"job" bound:"job.MaxName"`
	Cluster string    `json:"cluster,omitempty" bound:"job.MaxCluster"`
	At      time.Time `json:"at"`
	By      string    `json:"by,omitempty" bound:"maxWho"`

	// Description is that of the job, cut to MaxNoticeDescription. Worker holds the run, or held it when it ended.
	Description string `json:"description,omitempty" bound:"maxText"`
	Worker      string `json:"worker,omitempty" bound:"maxWho"`

	// When is the occasion. Incident identifies what lasts until the job next
	// succeeds; all failures in a row have the same one. Closes lists the
	// incidents that a recovered notice ends.
	When     job.When `json:"when,omitempty" bound:"word"`
	Incident string   `json:"incident,omitempty" bound:"id"`
	Closes   []string `json:"closes,omitempty" bound:"maxNotify,id"`

	// To lists the targets by name. Resolve lists targets that were told about
	// an incident in Closes but did not ask for recovered notices. Those that
	// keep incidents open close them.
	To      []string `json:"to,omitempty" bound:"maxTargets,word"`
	Resolve []string `json:"resolve,omitempty" bound:"maxTargets,word"`

	// Muted lists the targets that do not get the notice, because the job is muted. AfterMute
	// marks the notice that a job is still failing when that ends.
	Muted     []string `json:"muted,omitempty" bound:"maxTargets,word"`
	AfterMute bool     `json:"after_mute,omitzero"`

	// The run that the notice is about, if any, and its last outcome.
	Run     ID        `json:"run,omitempty"`
	Due     time.Time `json:"due,omitzero"`
	Trigger Trigger   `json:"trigger,omitempty" bound:"word"`
	Attempt int       `json:"attempt,omitzero" bound:"small"`
	State   State     `json:"state,omitempty" bound:"word"`
	Reason  string    `json:"reason,omitempty" bound:"maxReason"`
	Outcome *Outcome  `json:"outcome,omitempty"`

	// TimerKey is the key of the timer that has made the run.
	TimerKey string `json:"timer_key,omitempty" bound:"run.MaxTimerKey"`

	// Host is the first host on which a run of a job with each is late or long.
	Host string `json:"host,omitempty" bound:"maxWho"`

	// Missing, on a recovered notice, has the first due times that the job still lacks. MissingCut says that there are more.
	Missing    []Missing `json:"missing,omitempty" bound:"run.MaxMissing"`
	MissingCut bool      `json:"missing_cut,omitzero"`

	// Blocks lists the jobs that need a success of the failed run, or of the missing ones. Failure is the failed run of
	// another job that this one waits for.
	Blocks  []string `json:"holds_up,omitempty" bound:"job.MaxDependants,job.MaxName"`
	Failure *Failure `json:"failure,omitempty"`
	// LockHolder is the job that holds the lock for which a stalled job waits.
	LockHolder string `json:"lock_holder,omitempty" bound:"job.MaxName"`

	// Count is the number of failures or skipped due times in a row. Since is
	// when the condition began: the first failure, the last success or the
	// start. Until is when it should have ended, and Expected when it probably
	// will.
	Count    int       `json:"count,omitzero" bound:"count"`
	Since    time.Time `json:"since,omitzero"`
	Until    time.Time `json:"until,omitzero"`
	Expected time.Time `json:"expected,omitzero"`

	// Suppressed counts similar notices that were held back since the last one.
	Suppressed int `json:"held,omitzero" bound:"count"`

	// Repeats is the ID of a notice that was given up, and that a server sends again as this one.
	Repeats string `json:"repeats,omitempty" bound:"id"`

	// Target, Attempts and Error are set on NoticeDelivered and NoticeGivenUp.
	Target   string `json:"target,omitempty" bound:"word"`
	Attempts int    `json:"attempts,omitzero" bound:"small"`
	Error    string `json:"error,omitempty" bound:"maxText"`

	Unknown map[string]any `json:",embed"`
}

// MaxMissing limits Notice.Missing, so that the notice fits into a line or two of a chat.
const MaxMissing = 3

// Missing is a due time without a success, or the consecutive ones up to Through.
type Missing struct {
	Due     time.Time `json:"due"`
	Through time.Time `json:"through,omitzero"`
	Result  Result    `json:"result" bound:"word" doc:"failed, skipped, or pending for a run that is blocked."`
}

// Covers reports whether due is one of the due times of m.
func (m Missing) Covers(due time.Time) bool {
	return due.Equal(m.Due) || Range{From: m.Due, To: m.Through}.Contains(due)
}

// MaxNoticeDescription is how much of a job's description a notice carries, in bytes. It leaves room for
// the output in a chat's message.
const MaxNoticeDescription = 1000

// NoticeDescription returns a job's description as its notices carry it.
func NoticeDescription(description string) string { return cut(description, MaxNoticeDescription) }

// HostSubject returns the Job of notices about a host itself. No job has such a name.
func HostSubject(host string) string { return "host " + host }

// AboutHost reports whether n is about a host and not about a job. Its Reason is then its text.
func (n *Notice) AboutHost() bool { return n.Job == HostSubject(n.Host) }

// NoticeID derives an ID from the parts that identify a cause: the job, the
// occasion, and the run or the instant.
func NoticeID(parts ...string) string {
	return uuid5([]byte(namespace + "notice\x00" + strings.Join(parts, "\x00")))
}
