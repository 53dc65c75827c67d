package notify

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
)

// refreshTokens stores the newest OAuth refresh token for each one that the operator has configured. Microsoft Entra
// issues a new token at each use, and lets the configured one expire after 90 days. The operator's file is often
// read-only, so the new tokens are kept in the server's data folder. Without a folder, none is kept.
type refreshTokens struct {
	dir string
	log *slog.Logger
}

// path returns the file for the successors of the configured token given. Its name has a hash of that token, so an
// operator who configures a new one starts afresh.
func (r refreshTokens) path(given string) string {
	return filepath.Join(r.dir, fmt.Sprintf("refresh-token-%.8x", sha256.Sum256([]byte(given))))
}

// latest returns the successor of given, or else given.
func (r refreshTokens) latest(given string) string {
	if r.dir == "" {
		return given
	}
	successor, _ := os.ReadFile(r.path(given)) // there may be none
	return cmp.Or(string(successor), given)
}

// store saves the newest successor of the configured token given. It only logs a failure, because the mail can still be
// sent.
func (r refreshTokens) store(given, successor string) {
	if r.dir == "" {
		return
	}
	if err := replaceFile(r.path(given), successor); err != nil {
		r.log.Warn("cannot save the renewed OAuth token of a mail target, so mail stops when the old token expires. Check that the server can write to its data folder", "error", err)
	}
}

// replaceFile writes a private file atomically.
func replaceFile(path, text string) error {
	f, err := os.CreateTemp(filepath.Split(path))
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }() // it is gone unless a step has failed
	_, err = f.WriteString(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
