package host

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"time"
)

// NewCertificate returns a self-signed certificate and its key, in PEM. The same name and secret
// give the same result. It has RFC 5280's date for "no expiry".
func NewCertificate(name, secret string) (certificate, key string, err error) {
	seed := sha256.Sum256([]byte("belfry hosts " + secret))
	private := ed25519.NewKeyFromSeed(seed[:])
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, KeyUsage: x509.KeyUsageDigitalSignature,
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC),
	}
	der, errCertificate := x509.CreateCertificate(nil, template, template, private.Public(), private) // Ed25519 needs no randomness
	pkcs8, errKey := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(errCertificate, errKey); err != nil {
		return "", "", fmt.Errorf("making the certificate of %s: %w", name, err)
	}
	return encode("CERTIFICATE", der), encode("PRIVATE KEY", pkcs8), nil
}

func encode(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// FingerprintOf returns the SHA-256 of a certificate's public key, in hexadecimal.
func FingerprintOf(c *x509.Certificate) string {
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}

// Fingerprint is like FingerprintOf for the first certificate in PEM text. It returns "" if there is none.
func Fingerprint(text string) string {
	if all := Certificates(text); len(all) > 0 {
		return FingerprintOf(all[0])
	}
	return ""
}

// Authorities returns the certificates in PEM text that have not expired, without any key that
// is among them, and when the first of them expires.
func Authorities(text string, now time.Time) (valid string, endsAt time.Time) {
	for _, c := range Certificates(text) {
		if c.NotAfter.Before(now) {
			continue
		}
		if valid += encode("CERTIFICATE", c.Raw); endsAt.IsZero() || c.NotAfter.Before(endsAt) {
			endsAt = c.NotAfter
		}
	}
	return valid, endsAt
}

// Certificates returns the readable certificates in PEM text.
func Certificates(text string) (all []*x509.Certificate) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	return all
}
