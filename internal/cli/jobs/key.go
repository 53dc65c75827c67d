package jobs

import (
	"crypto/ed25519"
	"fmt"
	"os"
	"time"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/signature"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// KeyCmd is "belfry key".
type KeyCmd struct {
	Create keyCreateCmd `cmd:"" help:"Create a pair of keys."`
}

type keyCreateCmd struct {
	File string `arg:"" help:"File for the private key. The public key goes to FILE.pub."`
}

func (keyCreateCmd) Help() string {
	return "Sign jobs with the private key (belfry apply --sign), and give the public key to workers (--trusted-keys). " +
		"Only the owner can read the private key. The files have the form of \"openssl genpkey -algorithm ed25519\", whose keys work, too.\n\n" +
		"Examples:\n\n    belfry key create deploy.key"
}

// Run creates a pair of keys. It overwrites no file.
func (c *keyCreateCmd) Run(s *cmdutil.Session) error {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return fmt.Errorf("creating a key: %w", err)
	}
	private, public, err := signature.Encode(key)
	if err != nil {
		return err
	}
	const owner, everybody = 0o600, 0o644
	if err := writeNew(c.File, private, owner); err != nil {
		return cmdutil.UsageError(err)
	}
	if err := writeNew(c.File+".pub", public, everybody); err != nil {
		return cmdutil.UsageError(err)
	}
	s.Printf("%s.pub\n", c.File)
	return nil
}

func writeNew(name string, text []byte, mode os.FileMode) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if _, err := f.Write(text); err != nil {
		_ = f.Close()
		return err
	}
	return f.Close()
}

// signer signs jobs.
type signer struct {
	key   ed25519.PrivateKey
	until time.Time
}

// newSigner reads the private key in a file. The ends of signatures are
// rounded down to tenths of their life, so that jobs applied again soon keep their
// signature and are not written again.
func newSigner(file, life string, now time.Time) (*signer, error) {
	lasts, err := cmdutil.Lifetime(life)
	if err != nil || lasts == 0 {
		return nil, fmt.Errorf("--sign-for %s: expected a duration such as 12h or 90d", life)
	}
	text, err := textfile.Load(os.Open, file)
	if err != nil {
		return nil, fmt.Errorf("--sign: %w", err)
	}
	key, err := signature.Private(text)
	if err != nil {
		return nil, fmt.Errorf("--sign: %s: %w", file, err)
	}
	return &signer{key: key, until: now.Add(lasts).Truncate(lasts / 10)}, nil
}

func (s *signer) sign(jobs []job.Job) (err error) {
	for i := range jobs {
		if jobs[i].Signature, err = signature.Sign(&jobs[i], s.key, s.until); err != nil {
			return fmt.Errorf("signing job %s: %w", jobs[i].Name, err)
		}
	}
	return nil
}
