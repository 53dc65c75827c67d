package member

import "time"

// ClockJump says that the clock of a scheduler was set from one time to another.
type ClockJump struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}
