package roles

import (
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// callFlags say how a worker makes the HTTP calls of jobs.
type callFlags struct {
	CallCA      string   `name:"call-ca" placeholder:"FILE" predictor:"file" env:"BELFRY_CALL_CA" help:"CA certificates (PEM) that the HTTP calls of jobs trust besides the system's."`
	CallProxy   string   `placeholder:"URL" env:"BELFRY_CALL_PROXY" help:"Proxy for the HTTP calls of jobs, such as http://proxy.internal:3128."`
	CallNoProxy []string `placeholder:"HOST" env:"BELFRY_CALL_NO_PROXY" help:"Domains, addresses and networks that are called without that proxy."`
}

// configureCalls puts the flags into the settings of the executors.
func (f *callFlags) configureCalls(s *executor.Settings, log *slog.Logger) (err error) {
	s.CallProxy, err = egress.ParseProxy(f.CallProxy, f.CallNoProxy)
	if err != nil {
		return cmdutil.UsageError(fmt.Errorf("--call-proxy and --call-no-proxy: %w", err))
	}
	if f.CallCA != "" {
		s.CallCA = f.CallCA
		s.CallRoots, err = app.Renewed(log, f.callRoots, f.CallCA)
	}
	return err
}

// callRoots returns the system's certificates and those of --call-ca.
func (f *callFlags) callRoots() (*x509.CertPool, error) {
	pem, err := textfile.Load(os.Open, f.CallCA)
	if err != nil {
		return nil, cmdutil.UsageError(fmt.Errorf("--call-ca: %w", err))
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, fmt.Errorf("reading the system's CA certificates: %w", err)
	}
	if !roots.AppendCertsFromPEM(pem) {
		return nil, cmdutil.UsageError(fmt.Errorf("--call-ca: %s contains no PEM certificate", f.CallCA))
	}
	return roots, nil
}
