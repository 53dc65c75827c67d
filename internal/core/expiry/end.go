package expiry

import (
	"crypto/x509"
	"slices"
	"time"
)

// Kind says what ends.
type Kind string

// The kinds.
const (
	Calendar         Kind = "calendar"
	Signature        Kind = "signature"
	TrustedKey       Kind = "trusted_key"
	HTTPSCertificate Kind = "https_certificate"
	KafkaCertificate Kind = "kafka_certificate"
	KafkaCA          Kind = "kafka_ca"
	CallCertificate  Kind = "call_certificate"
	CallCA           Kind = "call_ca"
	NoticeCA         Kind = "notice_ca"
	Token            Kind = "token"
	JoinFile         Kind = "join_file"
	ExcludedDays     Kind = "excluded_days"
)

// Kinds returns all kinds.
func Kinds() []Kind {
	return []Kind{Calendar, Signature, TrustedKey, HTTPSCertificate, KafkaCertificate, KafkaCA, CallCertificate, CallCA, NoticeCA, Token, JoinFile, ExcludedDays}
}

const (
	// WarnBefore is how long before its end something is warned of.
	WarnBefore = 14 * 24 * time.Hour
	// MaxReported limits the Ends that a process reports, because each heartbeat repeats them.
	MaxReported = 8
	// MaxName limits the Name of a reported End, in bytes.
	MaxName = 256
)

// End is the time at which something stops working.
type End struct {
	Kind Kind `json:"kind" bound:"word"`
	// Name is that of a calendar, flag, secret or target, or the ID of a key.
	Name string    `json:"name,omitempty" bound:"expiry.MaxName"`
	At   time.Time `json:"at"`
	// From is when its life began, or zero.
	From time.Time `json:"-"`
}

// Near reports whether it is time to warn. A certificate that is issued for a day would always be within
// WarnBefore of its end, so a short life is only warned of in its last tenth.
func (e End) Near(now time.Time) bool {
	ahead := WarnBefore
	if life := e.At.Sub(e.From); life <= WarnBefore {
		ahead = max(life/10, 0)
	}
	return !e.At.IsZero() && e.At.Sub(now) <= ahead
}

// OfChain returns the end of a certificate with its intermediates, which all must be valid.
func OfChain(kind Kind, name string, chain []*x509.Certificate) End {
	if len(chain) == 0 {
		return End{}
	}
	first := slices.MinFunc(chain, byExpiry)
	return End{Kind: kind, Name: name, At: first.NotAfter, From: first.NotBefore}
}

// OfAuthorities returns the end of the last of some CA certificates. Bundles keep old ones beside their
// successors, so an earlier end need not stop anything.
func OfAuthorities(kind Kind, name string, bundle []*x509.Certificate) End {
	if len(bundle) == 0 {
		return End{}
	}
	last := slices.MaxFunc(bundle, byExpiry)
	return End{Kind: kind, Name: name, At: last.NotAfter, From: last.NotBefore}
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
