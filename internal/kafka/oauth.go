package kafka

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// OAuth says where the tokens for OAUTHBEARER come from: from TokenURL, with the client
// credentials grant, or from TokenFile, which another program renews.
type OAuth struct {
	TokenURL                       string
	ClientID                       string
	ClientSecret, ClientSecretFile string
	Scopes                         string // separated by spaces
	Audience                       string
	CAFile                         string // of TokenURL
	// RefreshTokenFile selects the refresh token grant, with which a client acts for a user.
	RefreshTokenFile string `json:"refresh_token_file,omitempty"`

	TokenFile string

	// Extensions are sent to brokers with each token: NAME=VALUE, separated by commas.
	Extensions string
}

// check quotes no value, because any of them may be a secret in the wrong place.
func (a OAuth) check(plaintext bool) error {
	if _, err := a.extensions(); err != nil {
		return err
	}
	if a.TokenFile != "" {
		if a != (OAuth{TokenFile: a.TokenFile, Extensions: a.Extensions}) {
			return errors.New("oauth_token_file replaces the identity provider: remove it, or all other oauth_… settings except oauth_extensions")
		}
		return nil
	}
	u, err := url.Parse(a.TokenURL)
	switch {
	case a.TokenURL == "" || a.ClientID == "" || a.ClientSecret == "" && a.ClientSecretFile == "":
		return errors.New("OAUTHBEARER needs oauth_token_url, oauth_client_id and oauth_client_secret_file, or else oauth_token_file")
	case a.ClientSecret != "" && a.ClientSecretFile != "":
		return errors.New("both oauth_client_secret and oauth_client_secret_file are set; remove one of them")
	case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil:
		return errors.New("oauth_token_url must be a URL without a user and password, such as https://login.example.org/token")
	case u.Scheme == "http" && !plaintext && !loopback(u.Hostname()):
		return errors.New("oauth_token_url would get the client secret unencrypted; use https, or allow it with --sasl-plaintext")
	}
	return nil
}

// extensions parses Extensions. RFC 7628 says which characters they can contain.
func (a OAuth) extensions() (map[string]string, error) {
	all := map[string]string{}
	if a.Extensions == "" {
		return all, nil
	}
	valid := regexp.MustCompile(`^[A-Za-z]+=[ -~]+$`)
	for i, pair := range strings.Split(a.Extensions, ",") {
		pair = strings.TrimSpace(pair)
		name, value, _ := strings.Cut(pair, "=")
		if _, twice := all[name]; twice || name == "auth" || !valid.MatchString(pair) {
			return nil, fmt.Errorf("entry %d of oauth_extensions must be NAME=VALUE, with a new name of letters only that is not auth", i+1)
		}
		all[name] = value
	}
	return all, nil
}

func (a OAuth) mechanism(cache *CredentialCache, log kgo.Logger) (sasl.Mechanism, error) {
	extensions, err := a.extensions()
	if err != nil {
		return nil, err
	}
	return &oauthMechanism{settings: a, extensions: extensions, cache: cache, log: log}, nil
}

// advice says what to do if brokers refuse a token.
func (a OAuth) advice() string {
	if a.TokenFile != "" {
		return "check that brokers trust the issuer and audience of the token in oauth_token_file, and oauth_extensions"
	}
	return "check that brokers trust the issuer at oauth_token_url, and oauth_scopes, oauth_audience and oauth_extensions"
}

// readToken returns the token in TokenFile.
func (a OAuth) readToken() (string, error) {
	token, err := readSecret("", a.TokenFile, "oauth_token_file")
	if token = strings.TrimSpace(token); err == nil && !isToken(token) {
		err = &CredentialError{text: fmt.Sprintf("oauth_token_file %s must contain a token and nothing else: no JSON, and no \"Bearer\"", a.TokenFile)}
	}
	return token, err
}

// isToken reports whether text has the syntax of a bearer token (RFC 6750).
func isToken(text string) bool {
	const allowed = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~+/="
	return text != "" && strings.Trim(text, allowed) == ""
}

// Token returns a new token for another service than Kafka. With RefreshTokenFile, it presents
// refresh. It connects with dial, and without a proxy. Its errors quote no secret.
func (a OAuth) Token(ctx context.Context, dial func(ctx context.Context, network, address string) (net.Conn, error), refresh string) (oauth2.Token, error) {
	if a.TokenFile != "" {
		token, err := a.readToken()
		return oauth2.Token{AccessToken: token}, err
	}
	return a.fetchWith(ctx, &http.Transport{DialContext: dial}, refresh)
}

// RefreshToken returns the token in RefreshTokenFile, or "" if that is not set.
func (a OAuth) RefreshToken() (string, error) {
	if a.RefreshTokenFile == "" {
		return "", nil
	}
	token, err := readSecret("", a.RefreshTokenFile, "oauth_refresh_token_file")
	return strings.TrimSpace(token), err
}

func (a OAuth) fetch(ctx context.Context) (credential, error) {
	token, err := a.fetchWith(ctx, &http.Transport{Proxy: http.ProxyFromEnvironment}, "")
	return credential{token: token.AccessToken, expires: token.Expiry}, err
}

// fetchWith asks the identity provider for a token. It reads the files each time, because
// they may have been renewed.
func (a OAuth) fetchWith(ctx context.Context, transport *http.Transport, refresh string) (oauth2.Token, error) {
	secret, err := readSecret(a.ClientSecret, a.ClientSecretFile, "oauth_client_secret_file")
	if err != nil {
		return oauth2.Token{}, err
	}
	trust, err := TLS{Enabled: true, CAFile: a.CAFile}.config()
	if err != nil {
		return oauth2.Token{}, &CredentialError{text: "oauth_ca: " + err.Error()}
	}
	transport.TLSClientConfig, transport.DisableKeepAlives = trust, true
	client := &http.Client{
		Transport: transport,
		// A redirect would take the secret to another place.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	grant := clientcredentials.Config{TokenURL: a.TokenURL, ClientID: a.ClientID, ClientSecret: secret, Scopes: strings.Fields(a.Scopes)}
	if a.Audience != "" {
		grant.EndpointParams = url.Values{"audience": {a.Audience}}
	}
	if a.RefreshTokenFile != "" {
		grant.EndpointParams = url.Values{"grant_type": {"refresh_token"}, "refresh_token": {refresh}}
	}
	token, err := RequestToken(context.WithValue(ctx, oauth2.HTTPClient, client), grant)
	if err != nil || !isToken(token.AccessToken) {
		return oauth2.Token{}, a.fetchError(err)
	}
	if token.Expiry.IsZero() {
		token.Expiry = jwtExpiry(token.AccessToken)
	}
	return *token, nil
}

// fetchError explains why there is no token. It quotes nothing from the answer but known
// error codes, because some providers repeat the request in their errors.
func (a OAuth) fetchError(err error) error {
	if request, ok := errors.AsType[*url.Error](err); ok {
		if errors.As(err, new(*tls.CertificateVerificationError)) {
			return &CredentialError{text: fmt.Sprintf("oauth_token_url is not trusted (%v): name its CA in oauth_ca", request.Err)}
		}
		return &CredentialError{text: fmt.Sprintf("oauth_token_url does not answer (%v): check it, and that this host can reach it", request.Err), unavailable: true}
	}
	answer, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return &CredentialError{text: "the answer of oauth_token_url contains no token: it must be the provider's token endpoint"}
	}
	status, setting := answer.Response.StatusCode, "oauth_client_secret"
	if a.ClientSecretFile != "" {
		setting += "_file"
	}
	got, do := fmt.Sprint("status ", status), "it must be the provider's token endpoint"
	client := "check oauth_client_id and " + setting + "; the secret may have expired"
	known := map[string]string{
		"invalid_client": client, "invalid_grant": client,
		"access_denied":          "check oauth_audience and oauth_scopes, and that oauth_client_id is granted them",
		"invalid_resource":       "check oauth_scopes and oauth_audience; the provider does not know what they name",
		"invalid_target":         "check oauth_audience and oauth_scopes",
		"unauthorized_client":    client + ", or the client may not use the client credentials grant",
		"unsupported_grant_type": "allow the client credentials grant for oauth_client_id",
		"invalid_scope":          "check oauth_scopes",
		"invalid_request":        "check oauth_client_id, oauth_scopes and oauth_audience",
	}[answer.ErrorCode]
	switch {
	case unavailableStatus(status):
		do = "the identity provider is unavailable; try again later"
	case answer.ErrorCode == "invalid_grant" && a.RefreshTokenFile != "":
		got, do = answer.ErrorCode, "the token in oauth_refresh_token_file has expired or was revoked"
	case answer.ErrorCode == "access_denied" && status == http.StatusUnauthorized: // Auth0 says this of a wrong secret
		got, do = answer.ErrorCode, client
	case known != "":
		got, do = answer.ErrorCode, known
	case status == http.StatusUnauthorized:
		do = client
	case status == http.StatusBadRequest || status == http.StatusForbidden:
		do = "check oauth_scopes, oauth_audience, oauth_client_id and " + setting + "; the provider's log has the reason"
	}
	if code := regexp.MustCompile(`^AADSTS[0-9]{5,8}\b`).FindString(answer.ErrorDescription); code != "" { // of Microsoft Entra
		got += " (" + code + ")"
	}
	return &CredentialError{text: "oauth_token_url answers with " + got + ": " + do, unavailable: unavailableStatus(status)}
}

// unavailableStatus reports whether an HTTP status says that the same request may succeed later.
func unavailableStatus(status int) bool {
	return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests
}

// jwtExpiry returns when a token expires, or the zero time if it is no JWT or does not say.
// It does not verify the token; brokers do that.
func jwtExpiry(token string) time.Time {
	_, rest, _ := strings.Cut(token, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	payload, err := base64.RawURLEncoding.DecodeString(encoded)
	var claims struct {
		Exp float64 `json:"exp"`
	}
	if err != nil || json.Unmarshal(payload, &claims) != nil || claims.Exp <= 0 {
		return time.Time{}
	}
	return time.Unix(int64(claims.Exp), 0)
}

// oauthMechanism is franz-go's OAUTHBEARER with a current token for each login, and with
// an error that explains a refusal.
type oauthMechanism struct {
	settings   OAuth
	extensions map[string]string
	cache      *CredentialCache
	log        kgo.Logger
}

// Name implements sasl.Mechanism.
func (*oauthMechanism) Name() string { return mechanismOAuth }

// Authenticate implements sasl.Mechanism.
func (m *oauthMechanism) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	token, err := m.token(ctx)
	if err != nil {
		return nil, nil, err
	}
	session, first, err := oauth.Auth{Token: token, Extensions: m.extensions}.AsMechanism().Authenticate(ctx, host)
	return oauthSession{session, m, token}, first, err
}

func (m *oauthMechanism) token(ctx context.Context) (string, error) {
	if m.settings.TokenFile != "" {
		return m.settings.readToken()
	}
	c, err := m.cache.get(ctx, "oauth_token_url", m.settings.fetch, m.log)
	return c.token, err
}

type oauthSession struct {
	inner     sasl.Session
	mechanism *oauthMechanism
	token     string
}

// Challenge implements sasl.Session. A broker sends one only to refuse the token.
func (s oauthSession) Challenge(challenge []byte) (bool, []byte, error) {
	done, next, err := s.inner.Challenge(challenge)
	if err == nil {
		return done, next, nil
	}
	s.mechanism.cache.renewSoon()
	settings := s.mechanism.settings
	text := "Kafka refuses the token: " + settings.advice()
	if at := jwtExpiry(s.token); settings.TokenFile != "" && !at.IsZero() && at.Before(time.Now()) {
		text = fmt.Sprintf("the token in oauth_token_file %s expired at %s: write a new one there", settings.TokenFile, at.UTC().Format(time.RFC3339))
	}
	return false, nil, &CredentialError{text: text}
}
