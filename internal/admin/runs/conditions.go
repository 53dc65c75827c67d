package runs

import (
	"fmt"
	"strconv"

	"github.com/alecthomas/kong"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Conditions are the part of a filter that reads the same in every interface. Zero fields match everything.
//
// Both routes of the API, the client, the page and "belfry runs" embed this type. The tag query names the parameter in a
// URL, the tags up to doc are for the API, and the others for the command line. A new condition needs a field here, a
// case in matches, and an input in the page's form.
type Conditions struct {
	Cluster string `query:"cluster" maxLength:"100" doc:"Only runs of this cluster." placeholder:"NAME" help:"Only runs of this cluster."`

	Worker string `query:"worker" maxLength:"256" doc:"Only runs whose last attempt was on this worker." placeholder:"NAME" help:"Only runs whose last attempt was on this worker."`

	// Host selects the children on that host, or is AllHosts. Without it, children are left out.
	Host string `query:"host" maxLength:"256" doc:"Only the runs on this host, for jobs that run on every worker (each: worker). Otherwise such a job has one run for all hosts. * adds those on all hosts to the other runs." placeholder:"NAME" help:"For jobs that run on every host (each: worker), only the runs on this one. Otherwise such a job has one row for all hosts."`

	ExitCode ExitCode `query:"exit_code" pattern:"^-?[0-9]{1,9}$" doc:"Only runs whose last attempt ended with this code." name:"exit" placeholder:"CODE" help:"Only runs whose last attempt ended with this exit code."`

	Trigger run.Trigger `query:"trigger" enum:"schedule,catch_up,manual,requeue,replay,backfill" doc:"Only runs with this trigger." kong:"enum=',schedule,catch_up,manual,requeue,replay,backfill',default=''" placeholder:"KIND" help:"Only runs with this trigger: schedule, catch_up, manual, requeue, replay or backfill."`

	TimerKey string `query:"timer_key" maxLength:"200" doc:"Only runs of the timer with this key." placeholder:"KEY" help:"Only runs started by the timer with this key, as given to 'belfry timer set'."`
}

// matches reports whether a run meets the conditions. With anyHost, it ignores Host.
func (c *Conditions) matches(r *ledger.Run, anyHost bool) bool {
	last, _ := r.Last()
	exited := last.Outcome != nil && last.Outcome.Status == ""
	switch {
	case !anyHost && r.Host != c.Host:
	case c.Cluster != "" && r.Cluster != c.Cluster:
	case c.TimerKey != "" && r.TimerKey != c.TimerKey:
	case c.Trigger != "" && r.Trigger != c.Trigger:
	case c.Worker != "" && last.Worker != c.Worker:
	case c.ExitCode != "" && !exited:
	case c.ExitCode != "" && last.Outcome.ExitCode != c.ExitCode.Int():
	default:
		return true
	}
	return false
}

// ExitCode is an exit code in decimal, or "" for none. It is text because a parameter of the API cannot be a pointer.
type ExitCode string

// Validate returns an error if the code is given and is not a number.
func (c ExitCode) Validate() error {
	_, err := strconv.Atoi(string(c))
	if c != "" && err != nil {
		return fmt.Errorf("expected an int but got %q", string(c))
	}
	return nil
}

// Decode reads the code from the command line.
func (c *ExitCode) Decode(ctx *kong.DecodeContext) error {
	token, err := ctx.Scan.PopValue("int")
	if err != nil {
		return err
	}
	*c = ExitCode(fmt.Sprint(token.Value))
	return c.Validate()
}

// Int returns a valid code as a number, and 0 for none.
func (c ExitCode) Int() int {
	code, _ := strconv.Atoi(string(c))
	return code
}
