package member

import (
	"strings"
	"time"
)

// The limits of what a process reports about its optional parts. A scheduler sends it twice a second.
const (
	MaxDownParts = 16
	MaxPartText  = 400 // bytes
)

// DownPart is an optional part of a process that does not work, such as its history or its metrics address.
type DownPart struct {
	// Name is the label of the metric belfry_part_down, and Title is for people, such as "the history".
	Name  string `json:"name" bound:"word"`
	Title string `json:"title" bound:"member.MaxPartText"`
	Error string `json:"error" bound:"member.MaxPartText"`
	// Effect is a sentence that says what does not work meanwhile.
	Effect string `json:"effect" bound:"member.MaxPartText"`
}

// PartText returns the beginning of a text as one line of valid UTF-8, so that it fits into a DownPart.
func PartText(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	return strings.ToValidUTF8(text[:min(len(text), MaxPartText)], "")
}

const (
	// PartsKeyPrefix and a name are the key of a PartsReport in the access topic.
	PartsKeyPrefix = "~parts/"
	// PartsReportValid is the age from which a report counts as that of a process that has died.
	PartsReportValid = 2 * time.Minute
)

// PartsReport lists the parts that are down in a server or in `belfry up`. Schedulers and workers put
// theirs into their heartbeats. A process whose parts all work has no report.
type PartsReport struct {
	Process string     `json:"process"`
	At      time.Time  `json:"at"`
	Down    []DownPart `json:"down"`
}
