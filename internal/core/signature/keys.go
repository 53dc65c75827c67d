package signature

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Key is a public key that a worker trusts. Until is when that ends; zero means
// never.
type Key struct {
	Public ed25519.PublicKey
	Until  time.Time
}

// Keys are the keys that a worker trusts.
type Keys []Key

// Check returns why none of the keys vouches for r at an instant, or nil.
func (k Keys) Check(r *run.Run, at time.Time) error {
	s, err := ofRun(r)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(k, func(k Key) bool { return k.Public.Equal(s.Key) })
	switch {
	case i < 0:
		return errors.New("the job is signed with a key that this worker does not trust")
	case !at.Before(s.Until):
		return fmt.Errorf("the job's signature expired on %s", s.Until.Format(time.DateOnly))
	case !k[i].Until.IsZero() && !at.Before(k[i].Until):
		return fmt.Errorf("this worker's trust in the job's signing key expired on %s", k[i].Until.Format(time.DateOnly))
	}
	return nil
}

// The types of PEM blocks, as openssl writes them.
const (
	privateBlock = "PRIVATE KEY"
	publicBlock  = "PUBLIC KEY"
)

// Encode returns a key pair in the files' form: PEM with PKCS #8 and PKIX, as by
// "openssl genpkey -algorithm ed25519" and "openssl pkey -pubout".
func Encode(key ed25519.PrivateKey) (private, public []byte, err error) {
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, fmt.Errorf("encoding a private key: %w", err)
	}
	open, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return nil, nil, fmt.Errorf("encoding a public key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: privateBlock, Bytes: secret}),
		pem.EncodeToMemory(&pem.Block{Type: publicBlock, Bytes: open}), nil
}

// Private reads a private key from a file's text.
func Private(text []byte) (ed25519.PrivateKey, error) {
	key, err := decode(text, privateBlock, x509.ParsePKCS8PrivateKey)
	private, ok := key.(ed25519.PrivateKey)
	if err == nil && !ok {
		err = errAlgorithm
	}
	return private, err
}

// Public reads a public key from a file's text.
func Public(text []byte) (ed25519.PublicKey, error) {
	key, err := decode(text, publicBlock, x509.ParsePKIXPublicKey)
	public, ok := key.(ed25519.PublicKey)
	if err == nil && !ok {
		err = errAlgorithm
	}
	return public, err
}

var errAlgorithm = errors.New("the key is not an Ed25519 key; \"belfry key create\" makes one")

func decode(text []byte, kind string, parse func([]byte) (any, error)) (any, error) {
	block, _ := pem.Decode(text)
	if block == nil || block.Type != kind {
		return nil, fmt.Errorf("wrong kind of key: there is no line \"-----BEGIN %s-----\". Sign with the private key that \"belfry key create\" writes, and let workers trust its .pub file", kind)
	}
	key, err := parse(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("reading a key: %w", err)
	}
	return key, nil
}
