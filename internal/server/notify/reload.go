package notify

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// reloadInterval is the time between two readings of the settings. A change applies if it is still the
// same after reloadSettle, so that a half-written file removes no target.
const (
	reloadInterval = 2 * time.Second
	reloadSettle   = 300 * time.Millisecond
)

// readWait limits a reading of the file and of those that it names.
const readWait = 5 * time.Second

// InFile returns settings that only name their file. Read or a Service reads it later, and notices wait until then.
func InFile(path string) *Settings { return &Settings{path: absolute(path), given: path, unread: true} }

// Optional is like InFile, for a file that need not exist.
func Optional(path string) *Settings {
	s := InFile(path)
	s.optional = true
	return s
}

// File returns the absolute path of the file, or "" if the settings come from none.
func (s *Settings) File() string { return s.path }

// IsOptional reports whether the settings come from Optional.
func (s *Settings) IsOptional() bool { return s.optional }

// Read reads the file of s, unless that has succeeded before. Even if it returns an error, the settings that it returns
// can be given to a Service. They have the targets that work, if any.
func (s *Settings) Read(ctx context.Context) (*Settings, error) {
	if !s.unread {
		return s, s.firstBroken()
	}
	read, err := loadWithin(ctx, new(blocking.Guard), s.given)
	if s.optional && errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return s, err
	}
	read.optional = s.optional
	return &read, read.firstBroken()
}

// loadWithin is like loadUsable, but gives up after readWait, because the files may be on a share that hangs.
func loadWithin(ctx context.Context, guard *blocking.Guard, path string) (Settings, error) {
	s, err := blocking.Call(ctx, guard, path, readWait, func() (Settings, error) { return loadUsable(path) })
	if errors.Is(err, blocking.ErrTimedOut) {
		err = fmt.Errorf("reading %s and the files that it names: %w", path, err)
	}
	return s, err
}

func absolute(path string) string {
	abs, _ := filepath.Abs(path)
	return cmp.Or(abs, path)
}

// isPipe reports whether path is anything but a regular file, such as a shell's <(…), which cannot be read twice.
func isPipe(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular()
}

// digestOf returns a hash of everything that a target depends on, including the content of its files, by which a reload
// sees whether the target has changed. fixed says that one of the files is a pipe, so the settings cannot be reloaded.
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

// equal reports whether a reload from s to other would change nothing.
func (s *Settings) equal(other *Settings) bool {
	sameNames := s.unread == other.unread && slices.Equal(s.Names(), other.Names())
	return sameNames && reflect.DeepEqual(s.Hosts, other.Hosts) && maps.EqualFunc(s.Targets, other.Targets, func(a, b Target) bool { return a.digest == b.digest })
}

// reload reads the file of targets again, and applies it if it has changed. After an error, the previous targets stay.
// It also removes the outboxes of targets that have been missing for maxAge.
func (s *Service) reload(ctx context.Context) {
	if s.File() == "" || s.current().fixed {
		return
	}
	s.reloading.Lock()
	defer s.reloading.Unlock()
	have := s.current()
	next, err := s.load(ctx, have)
	if err == nil && !next.equal(have) {
		clock.Sleep(ctx, reloadSettle)
		if again, err := s.load(ctx, have); err == nil && again.equal(&next) {
			s.apply(&next)
			s.o.Log.Info("notice targets reloaded", "file", s.File(), "targets", len(next.Targets))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	s.fileError = err
	if s.o.Settings.optional && have.unread && errors.Is(err, fs.ErrNotExist) {
		s.fileError = nil
	}
	for name, b := range s.outbox {
		_, broken := s.settings.broken[name]
		if !broken && b.missingFor(s.timing.maxAge) {
			b.remove()
			delete(s.outbox, name)
		}
	}
}

// load reads the file for reload. have are the settings in use. It fails if a target is broken now and was not before,
// so that a bad edit does not replace a target that works. At the first read, broken targets are accepted.
func (s *Service) load(ctx context.Context, have *Settings) (Settings, error) {
	next, err := loadWithin(ctx, &s.reads, s.File())
	for _, name := range slices.Sorted(maps.Keys(next.broken)) {
		if _, wasBroken := have.broken[name]; !wasBroken && !have.unread {
			return Settings{}, next.broken[name].err
		}
	}
	return next, err
}

// FileError returns why the file, or a target in it, cannot be used. It returns nil if all of them can.
func (s *Service) FileError() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.fileError, s.settings.firstBroken())
}

// Reports reports whether status and doctor learn of FileError from the service's own report.
func (s *Service) Reports() bool { return s.client.Load() != nil }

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
	for name, t := range next.broken {
		if s.outbox[name] == nil {
			b := s.addOutbox(name)
			b.target = &Target{Name: name, Kind: t.kind, URL: &url.URL{}}
			b.setMissing()
		}
	}
	for name, t := range next.Targets {
		b := s.outbox[name]
		if b == nil {
			b = s.addOutbox(name)
		} else if was, _ := b.route(); was.digest == t.digest && !b.missingFor(0) {
			continue
		}
		b.setRoute(&t, sender)
	}
}

// addOutbox adds an outbox that has no target yet. The caller must hold mu.
func (s *Service) addOutbox(name string) *outbox {
	b := newOutbox(origin{prefix: s.o.Names.Prefix, url: s.o.URL}, s.timing, s.metrics, s.mended)
	b.output = outputSource{read: s.o.Output, deletions: s.o.Deletions, log: s.o.Log}
	s.outbox[name] = b
	s.metrics.addTarget(name)
	return b
}
