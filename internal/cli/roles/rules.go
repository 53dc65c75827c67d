package roles

import (
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/signature"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// ruleFlags say which runs a worker refuses.
type ruleFlags struct {
	TrustedKeys     []string `placeholder:"FILE" env:"BELFRY_TRUSTED_KEYS" help:"Only run jobs that the holder of one of these public keys has signed. FILE@2027-06-30 trusts a key until that day."`
	SignedPerMinute int      `default:"600" placeholder:"N" env:"BELFRY_SIGNED_PER_MINUTE" help:"With trusted keys: maximum number of runs of a job that may start within a minute (default: 600)."`
	Policy          string   `placeholder:"FILE" predictor:"file" env:"BELFRY_POLICY" help:"Only run jobs that the rules in this file allow."`
}

func (f *ruleFlags) rules() (r app.Rules, err error) {
	r.PerMinute = f.SignedPerMinute
	for _, name := range f.TrustedKeys {
		key, err := readTrusted(name)
		if err != nil {
			return r, fmt.Errorf("--trusted-keys: %w", err)
		}
		r.Trusted = append(r.Trusted, key)
	}
	if len(r.Trusted) > 0 && r.PerMinute < 1 {
		return r, fmt.Errorf("--signed-per-minute %d: must be at least 1", r.PerMinute)
	}
	if f.Policy != "" {
		r.Policy, err = cmdutil.ReadPolicy(f.Policy)
	}
	return r, err
}

// readTrusted reads a public key. Its name may be followed by @ and the last day on
// which it is trusted, in UTC.
func readTrusted(name string) (k signature.Key, err error) {
	file, date, expires := strings.CutLast(name, "@")
	if expires {
		day, err := time.Parse(time.DateOnly, date)
		if err != nil {
			return k, fmt.Errorf("%s: after the @, expected the date until which the key is trusted, such as 2027-06-30", name)
		}
		k.Until = day.AddDate(0, 0, 1)
	}
	text, err := textfile.Load(os.Open, file)
	if err != nil {
		return k, err
	}
	if k.Public, err = signature.Public(text); err != nil {
		return k, fmt.Errorf("%s: %w", file, err)
	}
	return k, nil
}
