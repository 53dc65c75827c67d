package embedded

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/server/auth"
)

// addressFile is the file in the data folder that contains the URL of the web interface.
const addressFile = "http"

// AnnounceSecret notes in one of the folders where the broker's secret is, so that other commands of this user can log in
// without flags. If that fails, it logs the flags that they need instead.
func AnnounceSecret(stack *lifecycle.Stack, folders []string, b *broker.Broker, log *slog.Logger) {
	for _, addr := range b.Addrs() {
		err := process.Announce(stack, folders, addr, b.SecretFile())
		if err != nil {
			log.Warn("other belfry commands cannot find the broker's password automatically. Pass it with --sasl-password-file", "error", err, "sasl_mechanism", broker.Mechanism,
				"sasl_user", broker.User, "sasl_password_file", b.SecretFile())
		}
	}
}

// FindSASL returns the login for the embedded broker at addr, if a belfry up of this user has announced its secret in one
// of the folders. Otherwise it returns the zero value.
func FindSASL(folders []string, addr string) kafka.SASL {
	// The folders are below HOME and TMPDIR, which may hang, and which a role does not need otherwise.
	path, err := blocking.Call(context.Background(), new(blocking.Guard), addr, lifecycle.FileWait, func() (string, error) {
		if path, ok := broker.SecretFile(folders, addr); ok {
			return path, nil
		}
		return "", fs.ErrNotExist
	})
	if err != nil {
		return kafka.SASL{}
	}
	return kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, PasswordFile: path}
}

// SessionKey derives the session key of the web interface from the broker's secret. Whoever can read the data folder can
// thus make a login URL, as belfry open does.
func SessionKey(secret string) []byte {
	sum := sha256.Sum256([]byte("belfry pages " + secret))
	return sum[:]
}

// StoreURL writes the URL of the web interface into the data folder dir, where belfry open finds it. The file is removed
// when the process stops. It does nothing if dir is empty.
func StoreURL(p *process.Process, dir, url string) {
	if dir == "" {
		return
	}
	path := filepath.Join(dir, addressFile)
	if err := os.WriteFile(path, []byte(url+"\n"), 0o600); err != nil {
		p.Log.Warn("cannot store the address of the web interface, so belfry open does not work", "error", err)
		return
	}
	p.Stack.Push("address of the pages", func(context.Context) error { return os.Remove(path) })
}

// RemoveURL removes the URL that a killed process has left in the data folder dir, because another program has its port now.
func RemoveURL(dir string) {
	if dir != "" {
		_ = os.Remove(filepath.Join(dir, addressFile)) // usually there is none
	}
}

// LoginURL returns a URL that logs its user in once to the web interface of the belfry up that runs in dir.
func LoginURL(dir string) (string, error) {
	url, err := os.ReadFile(filepath.Join(dir, addressFile))
	if err != nil {
		return "", fmt.Errorf("looking for a \"belfry up\" that runs in %s: %w", dir, err)
	}
	secret, err := os.ReadFile(broker.SecretIn(dir))
	if err != nil {
		return "", fmt.Errorf("reading the secret of the broker: %w", err)
	}
	key := SessionKey(strings.TrimSpace(string(secret)))
	return auth.OneTimeURL(strings.TrimSpace(string(url)), key, time.Now()), nil
}
