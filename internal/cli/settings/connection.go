package settings

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/app/embedded"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// Connection contains the settings for connecting to Kafka.
type Connection struct {
	Brokers []string      `group:"connection" placeholder:"HOST:PORT" default:"${brokers}" env:"BELFRY_BROKERS" help:"Kafka brokers to connect to first (default: the one of \"belfry up\")."`
	Prefix  string        `group:"connection" default:"belfry." env:"BELFRY_PREFIX" help:"Prefix of all topic names."`
	Wait    time.Duration `group:"connection" default:"${wait=5s}" env:"BELFRY_WAIT" help:"How long to wait for a broker to answer."`

	ConnectTimeout time.Duration `group:"connection" default:"1s" env:"BELFRY_CONNECT_TIMEOUT" help:"How long one attempt to connect to a broker may take."`
	RequestTimeout time.Duration `group:"connection" default:"1.5s" env:"BELFRY_REQUEST_TIMEOUT" help:"How long a broker may take for a request before it is sent again."`
	Compression    string        `group:"connection" default:"snappy" placeholder:"CODEC" env:"BELFRY_COMPRESSION" help:"Compression for Belfry's own records: none, gzip, snappy (the default), lz4 or zstd."`

	MaxRequestBytes int32 `group:"connection" placeholder:"N" env:"BELFRY_MAX_REQUEST_BYTES" help:"Largest request to a broker, for services with a limit such as Event Hubs (default: 100 MiB)."`

	TLS           *bool  `group:"connection" name:"tls" env:"BELFRY_TLS" help:"Use TLS; all other --tls-… flags imply it."`
	TLSCA         string `group:"connection" name:"tls-ca" placeholder:"FILE" predictor:"file" env:"BELFRY_TLS_CA" help:"Trust these CA certificates (PEM) instead of the system's."`
	TLSCert       string `group:"connection" name:"tls-cert" placeholder:"FILE" predictor:"file" env:"BELFRY_TLS_CERT" help:"Client certificate (PEM)."`
	TLSKey        string `group:"connection" name:"tls-key" placeholder:"FILE" predictor:"file" env:"BELFRY_TLS_KEY" help:"Key of the client certificate (PEM)."`
	TLSServerName string `group:"connection" name:"tls-server-name" placeholder:"NAME" env:"BELFRY_TLS_SERVER_NAME" help:"Host name that the brokers' certificates must contain."`
	TLSInsecure   bool   `group:"connection" name:"tls-insecure" env:"BELFRY_TLS_INSECURE" help:"Accept any certificate."`

	SASLMechanism    string `group:"connection" name:"sasl-mechanism" enum:",PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER,AWS_MSK_IAM" default:"" placeholder:"NAME" env:"BELFRY_SASL_MECHANISM" help:"PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM."`
	SASLUser         string `group:"connection" name:"sasl-user" placeholder:"NAME" env:"BELFRY_SASL_USER" help:"User name."`
	SASLPassword     string `group:"connection" name:"sasl-password" placeholder:"WORD" env:"BELFRY_SASL_PASSWORD" help:"Password; a variable or a file is safer."`
	SASLPasswordFile string `group:"connection" name:"sasl-password-file" placeholder:"FILE" predictor:"file" env:"BELFRY_SASL_PASSWORD_FILE" help:"File with the password."`
	SASLPlaintext    bool   `group:"connection" name:"sasl-plaintext" env:"BELFRY_SASL_PLAINTEXT" help:"Allow sending a password or token without TLS."`

	OAuthTokenURL         string   `group:"connection" name:"oauth-token-url" placeholder:"URL" env:"BELFRY_OAUTH_TOKEN_URL" help:"The identity provider's token endpoint, for OAUTHBEARER."`
	OAuthClientID         string   `group:"connection" name:"oauth-client-id" placeholder:"ID" env:"BELFRY_OAUTH_CLIENT_ID" help:"Client ID at the identity provider."`
	OAuthClientSecret     string   `group:"connection" name:"oauth-client-secret" placeholder:"WORD" env:"BELFRY_OAUTH_CLIENT_SECRET" help:"Client secret; a variable or a file is safer."`
	OAuthClientSecretFile string   `group:"connection" name:"oauth-client-secret-file" placeholder:"FILE" predictor:"file" env:"BELFRY_OAUTH_CLIENT_SECRET_FILE" help:"File with the client secret."`
	OAuthScopes           []string `group:"connection" name:"oauth-scopes" placeholder:"SCOPE" env:"BELFRY_OAUTH_SCOPES" help:"Scopes to ask for."`
	OAuthAudience         string   `group:"connection" name:"oauth-audience" placeholder:"NAME" env:"BELFRY_OAUTH_AUDIENCE" help:"Audience to ask for."`
	OAuthCA               string   `group:"connection" name:"oauth-ca" placeholder:"FILE" predictor:"file" env:"BELFRY_OAUTH_CA" help:"Trust these CA certificates (PEM) of the identity provider instead of the system's."`
	OAuthTokenFile        string   `group:"connection" name:"oauth-token-file" placeholder:"FILE" predictor:"file" env:"BELFRY_OAUTH_TOKEN_FILE" help:"File with a token that another program renews, instead of --oauth-token-url."`
	OAuthExtensions       []string `group:"connection" name:"oauth-extensions" placeholder:"NAME=VALUE" env:"BELFRY_OAUTH_EXTENSIONS" help:"SASL extensions to send with the token."`
}

// Options returns the client options, and logs warnings about unsafe settings. Without credentials
// in the settings, it looks for those of an embedded broker in secretFolders.
func (c *Connection) Options(secretFolders []string, log *slog.Logger) (kafka.Options, error) {
	secure, err := c.secure()
	if err != nil {
		return kafka.Options{}, err
	}
	o := kafka.Options{
		Brokers:  c.Brokers,
		ClientID: "belfry-cli",
		TLS: kafka.TLS{
			Enabled: secure, CAFile: c.TLSCA, CertFile: c.TLSCert, KeyFile: c.TLSKey,
			ServerName: c.TLSServerName, Insecure: c.TLSInsecure,
		},
		SASL: c.Login(secretFolders), Credentials: new(kafka.CredentialCache),
		ConnectTimeout: c.ConnectTimeout, RequestTimeout: c.RequestTimeout, Compression: c.Compression, MaxRequestBytes: c.MaxRequestBytes,
		Log: log,
	}
	o.Environment = o.SASL.Environment(os.Environ())
	if err := o.Check(); err != nil {
		return kafka.Options{}, err
	}
	for _, doubt := range c.doubts(o) {
		log.Warn("unsafe setting", "what", doubt)
	}
	return o, nil
}

// secure reports whether to use TLS. It does if tls is set, or any setting that
// only makes sense with TLS.
func (c *Connection) secure() (bool, error) {
	implied := ""
	for _, given := range []struct {
		name string
		is   bool
	}{
		{"tls_ca", c.TLSCA != ""},
		{"tls_cert", c.TLSCert != ""},
		{"tls_key", c.TLSKey != ""},
		{"tls_server_name", c.TLSServerName != ""},
		{"tls_insecure", c.TLSInsecure},
	} {
		if given.is {
			implied = given.name
			break
		}
	}
	switch {
	case implied != "" && c.TLS != nil && !*c.TLS:
		return false, fmt.Errorf("tls is switched off, but %s is set: remove one of them", implied)
	case c.TLSInsecure && c.TLSCA != "":
		return false, errors.New("tls_insecure accepts any certificate, so tls_ca would check nothing: remove one of them")
	}
	return implied != "" || c.TLS != nil && *c.TLS, nil
}

// doubts returns warnings about settings that work but are unsafe.
func (c *Connection) doubts(o kafka.Options) []string {
	var doubts []string
	if c.TLSInsecure {
		doubts = append(doubts, "tls_insecure: any certificate is accepted, so an attacker on the network can read and change everything")
	}
	if o.PasswordInClear() {
		doubts = append(doubts, "sasl_plaintext: "+c.SASLMechanism+" without TLS shows the password or token to everybody on the network")
	}
	for _, secret := range []struct{ name, file string }{
		{"sasl_password_file", c.SASLPasswordFile},
		{"oauth_client_secret_file", c.OAuthClientSecretFile},
		{"oauth_token_file", c.OAuthTokenFile},
		{"tls_key", c.TLSKey},
	} {
		if secret.file == "" {
			continue
		}
		if why := Readable(secret.file); why != "" {
			doubts = append(doubts, fmt.Sprintf("%s: %s %s: chmod 600 %s", secret.name, secret.file, why, secret.file))
		}
	}
	return doubts
}

// Login returns the credentials from the settings, or else those of the embedded
// broker at the address.
func (c *Connection) Login(secretFolders []string) kafka.SASL {
	set := kafka.SASL{
		Mechanism: c.SASLMechanism, User: c.SASLUser,
		Password: c.SASLPassword, PasswordFile: c.SASLPasswordFile, Plaintext: c.SASLPlaintext,
		OAuth: kafka.OAuth{
			TokenURL: c.OAuthTokenURL, ClientID: c.OAuthClientID,
			ClientSecret: c.OAuthClientSecret, ClientSecretFile: c.OAuthClientSecretFile,
			Scopes: strings.Join(c.OAuthScopes, " "), Audience: c.OAuthAudience, CAFile: c.OAuthCA,
			TokenFile: c.OAuthTokenFile, Extensions: strings.Join(c.OAuthExtensions, ","),
		},
	}
	if set == (kafka.SASL{}) && len(c.Brokers) == 1 {
		return embedded.FindSASL(secretFolders, c.Brokers[0])
	}
	return set
}
