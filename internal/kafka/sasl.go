package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// The SASL mechanisms.
const (
	mechanismPlain    = "PLAIN"
	mechanismSCRAM256 = "SCRAM-SHA-256"
	mechanismSCRAM512 = "SCRAM-SHA-512"
	mechanismOAuth    = "OAUTHBEARER"
	mechanismIAM      = "AWS_MSK_IAM"
)

// SASL contains the credentials. PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512 use User
// and either Password or the content of PasswordFile. OAUTHBEARER uses OAuth.
// AWS_MSK_IAM uses the credentials that the AWS SDK finds.
type SASL struct {
	Mechanism              string // empty for no authentication
	User                   string
	Password, PasswordFile string
	OAuth                  OAuth

	// Plaintext allows sending a password or token without TLS, which shows it to
	// everybody on the network.
	Plaintext bool
}

func (s SASL) is(mechanism string) bool { return strings.EqualFold(s.Mechanism, mechanism) }

// usesToken reports whether the mechanism sends a token that expires instead of a password.
func (s SASL) usesToken() bool { return s.is(mechanismOAuth) || s.is(mechanismIAM) }

// cleartext reports whether an eavesdropper could log in with what the mechanism sends.
func (s SASL) cleartext() bool { return s.is(mechanismPlain) || s.usesToken() }

func (s SASL) check() error {
	hasPassword := s.Password != "" || s.PasswordFile != ""
	switch {
	case s.Mechanism == "" && s.User != "":
		return errors.New("a SASL user is given but no mechanism: use PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")
	case s.Mechanism == "" && hasPassword:
		return errors.New("a SASL password is given but no mechanism: set --sasl-mechanism to PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")
	case s.Password != "" && s.PasswordFile != "":
		return errors.New("both a SASL password and a file with one are set; remove one of them")
	case s.usesToken() && (s.User != "" || hasPassword):
		return fmt.Errorf("%s uses no user and no password: remove sasl_user, sasl_password and sasl_password_file", s.Mechanism)
	case s.is(mechanismOAuth):
		return s.OAuth.check(s.Plaintext)
	case s.OAuth != OAuth{}:
		return errors.New("the oauth_… settings need sasl_mechanism OAUTHBEARER: set it, or remove them")
	}
	return nil
}

// Environment returns the entries of environ that the libraries read when they fetch
// the mechanism's credentials.
func (s SASL) Environment(environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		proxy := slices.Contains([]string{"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"}, strings.ToUpper(name))
		aws := strings.HasPrefix(name, "AWS_") || name == "HOME" || name == "PATH" // for profiles and their programs
		return !(proxy && s.usesToken() || aws && s.is(mechanismIAM))
	})
}

// saslOptions returns the client's settings for authentication.
func (o Options) saslOptions() ([]kgo.Opt, error) {
	if o.SASL.Mechanism == "" {
		return nil, nil
	}
	cache := cmp.Or(o.Credentials, new(CredentialCache))
	log := newQuietLogger(cmp.Or(o.Log, slog.New(slog.DiscardHandler)))
	var mechanism sasl.Mechanism
	var err error
	switch {
	case o.SASL.is(mechanismOAuth):
		mechanism, err = o.SASL.OAuth.mechanism(cache, log)
	case o.SASL.is(mechanismIAM):
		mechanism = iamMechanism{cache, log}
	default:
		mechanism, err = o.SASL.passwordMechanism(cache)
	}
	if err != nil {
		return nil, err
	}
	return []kgo.Opt{kgo.SASL(mechanism), kgo.WithHooks(loginHook{o.SASL, cache, log})}, nil
}

func (s SASL) passwordMechanism(cache *CredentialCache) (sasl.Mechanism, error) {
	password, err := s.password()
	if err != nil {
		return nil, err
	}
	// The file is read for each login, because the password may have changed.
	mechanism := map[string]sasl.Mechanism{
		mechanismPlain: plain.Plain(func(context.Context) (plain.Auth, error) {
			current, err := s.password()
			return plain.Auth{User: s.User, Pass: current}, err
		}),
		mechanismSCRAM256: scramMechanism{s, &cache.scram},
		mechanismSCRAM512: scramMechanism{s, &cache.scram},
	}[strings.ToUpper(s.Mechanism)]
	switch {
	case mechanism == nil:
		return nil, fmt.Errorf("unknown SASL mechanism %q: use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM", s.Mechanism)
	case s.User == "" || password == "":
		return nil, fmt.Errorf("SASL %s needs a user and a password", s.Mechanism)
	}
	return mechanism, nil
}

func (s SASL) password() (string, error) {
	return readSecret(s.Password, s.PasswordFile, "sasl_password_file")
}

// readSecret returns the content of the file that a setting names, or value if it names none.
func readSecret(value, file, setting string) (string, error) {
	if file == "" {
		return value, nil
	}
	content, err := textfile.Load(os.Open, file)
	if err != nil {
		return "", &CredentialError{text: fmt.Sprintf("reading %s: %v", setting, err)}
	}
	return strings.TrimRight(string(content), "\r\n"), nil
}

// advice returns what to do about a broker's refusal of the login, or "" for other errors.
func (s SASL) advice(err error) string {
	switch {
	case errors.Is(err, kerr.UnsupportedSaslMechanism), errors.Is(err, kerr.IllegalSaslState):
		return fmt.Sprintf("this port does not offer %s: check sasl_mechanism, and the port in brokers", s.Mechanism)
	case !errors.Is(err, kerr.SaslAuthenticationFailed):
		return ""
	case strings.HasPrefix(s.User, host.UserPrefix):
		return `see "belfry host list"`
	case s.is(mechanismIAM):
		return "check that the AWS credentials are current (aws sts get-caller-identity), that their policy allows " +
			"kafka-cluster:Connect, and this host's clock"
	case s.is(mechanismOAuth):
		return s.OAuth.advice()
	case s.PasswordFile != "":
		return "check sasl_user, and the password in sasl_password_file"
	}
	return "check sasl_user and sasl_password"
}

// explain adds the advice for err, if there is any.
func (s SASL) explain(err error) error {
	if advice := s.advice(err); advice != "" {
		return fmt.Errorf("%w; %s", err, advice)
	}
	return err
}

// loginHook logs what to do when a broker refuses a login, and has the credential renewed.
type loginHook struct {
	sasl  SASL
	cache *CredentialCache
	log   kgo.Logger
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (h loginHook) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if advice := h.sasl.advice(err); advice != "" {
		h.cache.renewSoon()
		h.log.Log(kgo.LogLevelError, "Kafka refuses the login", "error", err, "do", advice)
	}
}
