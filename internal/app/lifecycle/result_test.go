package lifecycle

import (
	"fmt"
	"io/fs"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/blocking"
)

func TestMistakeOrOutage(t *testing.T) {
	missing := fs.ErrNotExist
	hangs := fmt.Errorf("reading the file: %w", blocking.ErrTimedOut)
	for _, c := range []struct {
		name                string
		result              Result
		firstTry, hasWorked bool
		mistake             bool
	}{
		{name: "the part works", firstTry: true},
		{name: "the cause of a success means nothing", result: Result{Cause: Conflict}, firstTry: true},
		{name: "a file has never been there", result: Result{Err: missing}, firstTry: true, mistake: true},
		{name: "a report of its own excuses nothing", result: Result{Err: missing, ReportedElsewhere: true}, firstTry: true, mistake: true},
		{name: "a file is missing after a reboot", result: Result{Err: missing}, firstTry: true, hasWorked: true},
		{name: "a file is missing after its share has hung", result: Result{Err: missing}},
		{name: "a share hangs at the first start", result: Result{Err: hangs}, firstTry: true},
		{name: "a service does not answer at the first start", result: Result{Err: missing, Cause: Outage}, firstTry: true},
		{name: "a new folder is in use", result: Result{Err: missing, Cause: Conflict}, firstTry: true, mistake: true},
		{name: "a folder that has worked is in use", result: Result{Err: missing, Cause: Conflict}, firstTry: true, hasWorked: true, mistake: true},
		{name: "a folder is in use while jobs run", result: Result{Err: missing, Cause: Conflict}},
	} {
		require.Equal(t, c.mistake, isMistake(c.result, c.firstTry, c.hasWorked), c.name)
	}
}
