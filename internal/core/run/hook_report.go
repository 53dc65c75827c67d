package run

import "time"

// HookReportKeyPrefix and a server's name are the key of its HookReport in the access topic.
const HookReportKeyPrefix = "~hooks/"

const (
	// HookReportValid is the age from which a report counts as that of a server that has died.
	HookReportValid = 2 * time.Minute
	// MaxHookFaults bounds the faults in a report.
	MaxHookFaults = 10
	// MaxHookFault bounds the characters of one.
	MaxHookFault = 1000
)

// HookReport says what is wrong with the hooks of a server. A server without faults has none.
type HookReport struct {
	Server string    `json:"server"`
	At     time.Time `json:"at"`
	Faults []string  `json:"faults"`
	// More counts the faults that only the server's log has.
	More int `json:"more,omitzero"`
}
