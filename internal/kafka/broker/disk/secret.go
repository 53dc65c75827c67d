package disk

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
)

// SecretFile is the file in the data folder that contains the secret. Only its
// owner can read it.
const SecretFile = "secret"

// OpenSecret returns the secret of a data folder, and creates it if necessary.
func OpenSecret(dir string) (string, error) {
	path := filepath.Join(dir, SecretFile)
	secret, err := readSecret(path)
	if errors.Is(err, fs.ErrNotExist) {
		if secret, err = NewSecret(); err == nil {
			err = Replace(path, []byte(secret+"\n"))
		}
	}
	if err != nil {
		return "", fmt.Errorf("the secret of the embedded broker: %w", err)
	}
	return secret, nil
}

func readSecret(path string) (string, error) {
	secret, err := readShort(path)
	if err != nil {
		return "", err
	}
	if len(secret) < 16 {
		return "", fmt.Errorf("%s contains less than 16 characters; remove it, and the next start creates a new one", path)
	}
	return secret, nil
}

// NewSecret returns 256 random bits, which cannot be guessed from a SCRAM
// exchange.
func NewSecret() (string, error) {
	raw := make([]byte, 32)
	if _, err := rand.Read(raw); err != nil {
		return "", err
	}
	return hex.EncodeToString(raw), nil
}
