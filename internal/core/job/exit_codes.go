package job

import (
	"fmt"
	"slices"
)

// MaxExitCode is the highest exit code of a process.
const MaxExitCode = 255

// ExitCodes gives a meaning to exit codes other than 0.
type ExitCodes struct {
	Succeed []int `json:"succeed,omitempty"`
	NoRetry []int `json:"no_retry,omitempty"`
}

// Fields declares the fields of exit_codes.
func (e *ExitCodes) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{Name: "succeed", Value: &e.Succeed, Version: Version6, RecordLimit: 1000, Help: "Exit codes that count as a success, as 0 does."},
		{Name: "no_retry", Value: &e.NoRetry, Version: Version6, RecordLimit: 1000, Help: "Exit codes after which the run fails without further attempts."},
	})
}

// IsZero reports whether e lists no code.
func (e *ExitCodes) IsZero() bool { return len(e.Succeed)+len(e.NoRetry) == 0 }

// IsSignalCode reports whether the exit code of a container stands for a signal: 128 plus its number.
func IsSignalCode(code int) bool { return code > 128 && code < 128+32 }

func (c *Checker) exitCodes(e *ExitCodes) {
	var seen []int
	check := func(field string, codes []int, least int) {
		for i, code := range codes {
			switch {
			case code < least || code > MaxExitCode:
				c.fail(IndexPath(field, i), fmt.Sprintf("%d is not between 1 and %d", code, MaxExitCode), "0 always succeeds, and a signal has no exit code")
			case slices.Contains(seen, code):
				c.fail(IndexPath(field, i), fmt.Sprintf("exit_codes names %d twice", code), "a code can have only one meaning")
			default:
				seen = append(seen, code)
			}
		}
	}
	check("exit_codes.succeed", e.Succeed, 0)
	check("exit_codes.no_retry", e.NoRetry, 1)
}
