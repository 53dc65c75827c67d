package roles

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// callFlags say how a worker makes the HTTP calls of jobs.
type callFlags struct {
	CallCA      string   `name:"call-ca" placeholder:"FILE" predictor:"file" env:"BELFRY_CALL_CA" help:"CA certificates (PEM) that the HTTP calls of jobs trust besides the system's."`
	CallProxy   string   `placeholder:"URL" env:"BELFRY_CALL_PROXY" help:"Proxy for the HTTP calls of jobs, such as http://proxy.internal:3128."`
	CallNoProxy []string `placeholder:"HOST" env:"BELFRY_CALL_NO_PROXY" help:"Domains, addresses and networks that are called without that proxy."`
}

// configureCalls puts the flags into the settings of the executors. It does not read the file of --call-ca.
func (f *callFlags) configureCalls(s *executor.Settings) (err error) {
	s.CallProxy, err = egress.ParseProxy(f.CallProxy, f.CallNoProxy)
	if err != nil {
		return cmdutil.UsageError(fmt.Errorf("--call-proxy and --call-no-proxy: %w", err))
	}
	s.CallCA = f.CallCA
	return nil
}
