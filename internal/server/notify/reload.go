package notify

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// reloadInterval is the time between two readings of the settings. A change applies if it is still the
// same after reloadSettle, so that a half-written file removes no target.
const (
	reloadInterval = 2 * time.Second
	reloadSettle   = 300 * time.Millisecond
)

// Optional returns the settings for a file that need not exist or be valid yet. Notices wait until it has a target.
func Optional(path string) *Settings {
	s, _ := Load(path) // the service reports the error
	s.path, s.optional = absolute(path), true
	return &s
}

func absolute(path string) string {
	abs, _ := filepath.Abs(path)
	return cmp.Or(abs, path)
}

func isPipe(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular()
}

// digestOf returns the digest of a target, and whether one of its files can be read only once.
func digestOf(f fileTarget, shared *file, folder string) (digest string, fixed bool) {
	names := []string{f.URLFile, f.SecretFile, f.CAFile, f.ClientSecretFile, f.RefreshTokenFile, f.OAuthCA}
	for _, value := range f.Headers {
		names = append(names, headerFile(value))
	}
	contents := map[string][]byte{}
	for _, name := range names {
		switch path := pathIn(folder, name); {
		case name == "":
		case isPipe(path):
			fixed = true
		default:
			contents[name], _ = readFile(path, maxFile) // parseTarget reports the errors
		}
	}
	all, _ := topic.Marshal([]any{f, shared.Allow, shared.Proxy, shared.NoProxy, contents})
	return fmt.Sprintf("%x", sha256.Sum256(all)), fixed
}

func (s *Settings) equal(other *Settings) bool {
	return reflect.DeepEqual(s.Hosts, other.Hosts) && maps.EqualFunc(s.Targets, other.Targets, func(a, b Target) bool { return a.digest == b.digest })
}

// reload applies a change of the file. After an error, the previous targets stay.
func (s *Service) reload(ctx context.Context) {
	if s.File() == "" || s.o.Settings.fixed {
		return
	}
	s.reloading.Lock()
	defer s.reloading.Unlock()
	have := s.current()
	next, err := Load(s.File())
	if err == nil && !next.equal(have) {
		clock.Sleep(ctx, reloadSettle)
		if again, err := Load(s.File()); err == nil && again.equal(&next) {
			s.apply(&next)
			s.o.Log.Info("notice targets reloaded", "file", s.File(), "targets", len(next.Targets))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fileError = err
	for name, b := range s.outbox {
		if b.missingFor(s.timing.maxAge) {
			b.remove()
			delete(s.outbox, name)
		}
	}
}

// apply makes the outboxes match the settings. Waiting notices go to the new address of their target.
func (s *Service) apply(next *Settings) {
	sender := newSender(*next, s.timing.requestTimeout)
	sender.refreshTokens = refreshTokens{s.o.Data, s.o.Log}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settings = next
	for name, b := range s.outbox {
		if _, kept := next.Targets[name]; !kept {
			b.setMissing()
		}
	}
	for name, t := range next.Targets {
		b := s.outbox[name]
		if b == nil {
			b = newOutbox(origin{prefix: s.o.Names.Prefix, url: s.o.URL}, s.timing, s.metrics, s.mended)
			b.output = outputSource{read: s.o.Output, deletions: s.o.Deletions, log: s.o.Log}
			s.outbox[name] = b
			s.metrics.addTarget(name)
		} else if was, _ := b.route(); was.digest == t.digest && !b.missingFor(0) {
			continue
		}
		b.setRoute(&t, sender)
	}
}
