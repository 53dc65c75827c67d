package serving

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// keyBytes is the length of a session key.
const keyBytes = 32

// SessionKey returns the key that protects the sessions of the web interface. Servers that share a host name read the same
// keyFile. If that is empty, the server uses a key of its own in the data folder.
func SessionKey(keyFile, data string) ([]byte, error) {
	if keyFile == "" {
		return ownKey(data)
	}
	key, err := textfile.LoadBinary(os.Open, keyFile)
	if err == nil && len(key) < keyBytes {
		err = fmt.Errorf("%s contains %d bytes, but needs at least %d random ones; create it with \"openssl rand -out FILE 32\"", keyFile, len(key), keyBytes)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the session key: %w", err)
	}
	sum := sha256.Sum256(key)
	return sum[:], nil
}

// ownKey returns the session key in the data folder, and creates it at the first start. It is stored so that
// people stay logged in when the server restarts.
func ownKey(data string) ([]byte, error) {
	if err := os.MkdirAll(data, 0o700); err != nil {
		return nil, fmt.Errorf("creating the data folder: %w", err)
	}
	path := filepath.Join(data, "session-key")
	key, err := os.ReadFile(path)
	if err == nil && len(key) >= keyBytes {
		return key, nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("reading the session key: %w", err)
	}
	key = make([]byte, keyBytes)
	_, _ = rand.Read(key) // never fails
	if err := os.WriteFile(path, key, 0o600); err != nil {
		return nil, fmt.Errorf("writing the session key: %w", err)
	}
	return key, nil
}
