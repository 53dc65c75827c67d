package job

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/belfry-cron/belfry/internal/core/text/placeholder"
)

// DefaultHTTPTimeout bounds the request of a job without a timeout.
const DefaultHTTPTimeout = 3 * time.Minute

// HTTP is a request that a run sends in place of running a command.
type HTTP struct {
	Method  Method            `json:"method,omitempty"`
	URL     string            `json:"url"`
	Headers map[string]string `json:"headers,omitempty"`
	// SecretHeaders holds the names of secrets by the names of headers.
	SecretHeaders map[string]string `json:"secret_headers,omitempty"`
	Body          string            `json:"body,omitempty"`
	// Sign is the name of the secret with which the request is signed.
	Sign string `json:"sign,omitempty"`

	Placeholders bool `json:"placeholders,omitzero"`
	// ClientCert and ClientKey are the names of secrets.
	ClientCert string `json:"client_cert,omitempty"`
	ClientKey  string `json:"client_key,omitempty"`
	OAuth      *OAuth `json:"oauth,omitzero"`

	// RequireBody and ForbidBody are regular expressions for the body of a 2xx response.
	RequireBody string `json:"require_body,omitempty"`
	ForbidBody  string `json:"forbid_body,omitempty"`
}

// Fields declares the fields of a request.
func (h *HTTP) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{Name: "method", Value: &h.Method, Version: Version3, Unset: "`POST` if the job has `http.body` or `timers`, otherwise `GET`", Help: "The request's method."},
		{Name: "url", Value: &h.URL, Version: Version3, Sensitive: SensitiveQuery, Required: true, Max: MaxURL, Help: "The address, with `http://` or `https://`."},
		{Name: "headers", Value: &h.Headers, Version: Version3, Sensitive: SensitiveValue, Max: MaxHeaders, Help: "The request's headers. To use a secret as a value, write `{secret: NAME}` in a job file."},
		{Name: "secret_headers", Value: &h.SecretHeaders, Version: Version3, Max: MaxHeaders, RecordOnly: true, Help: "The names of secrets by the names of headers."},
		{Name: "body", Value: &h.Body, Version: Version3, Sensitive: SensitiveValue, Help: "The request's body."},
		{Name: "sign", Value: &h.Sign, Version: Version3, Secret: true, Help: "The secret with which the request is signed (Standard Webhooks). In a job file, write `{secret: NAME}`."},
		{Name: "placeholders", Value: &h.Placeholders, Version: Version7, Help: "If true, placeholders such as `{params.NAME}` are replaced in the path, query, headers and body."},
		{Name: "client_cert", Value: &h.ClientCert, Version: Version7, Secret: true, Help: "The secret that holds a TLS client certificate and its chain, as PEM. In a job file, write `{secret: NAME}`."},
		{Name: "client_key", Value: &h.ClientKey, Version: Version7, Secret: true, Unset: "by default, the private key is read from `client_cert`", Help: "The secret that holds the private key of the client certificate."},
		{Name: "oauth", Value: &h.OAuth, Version: Version7, Help: "OAuth 2 client credentials. Belfry gets a token with them, and sends it in the `Authorization` header."},
		{
			Name: "require_body", Value: &h.RequireBody, Version: Version8, NotEmpty: true, Max: maxBodyPattern, Page: "jobs/http.md#check-the-response",
			Help: "A regular expression (RE2). The attempt fails unless the response body contains a match.",
		},
		{
			Name: "forbid_body", Value: &h.ForbidBody, Version: Version8, NotEmpty: true, Max: maxBodyPattern, Page: "jobs/http.md#check-the-response",
			Help: "A regular expression (RE2). The attempt fails if the response body contains a match.",
		},
	})
}

// Method is the method of an HTTP request.
type Method string

func (Method) words() []string {
	return []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"}
}

// RequestMethod returns the method of a.HTTP, or its default.
func (a *Action) RequestMethod() string {
	if a.HTTP.Method == "" && (a.HTTP.Body != "" || a.Timers != nil) {
		return "POST"
	}
	return string(cmp.Or(a.HTTP.Method, "GET"))
}

// The keys of a request's secrets among Action.SecretNames. No header can have these names.
const (
	SignSecret       = "(sign)"
	ClientCertSecret = "(client_cert)"
	ClientKeySecret  = "(client_key)"
	OAuthSecret      = "(oauth)"
)

func (h *HTTP) secretNames() map[string]string {
	if h.Sign == "" && !h.hasCredentials() {
		return h.SecretHeaders
	}
	names := map[string]string{SignSecret: h.Sign, ClientCertSecret: h.ClientCert, ClientKeySecret: h.ClientKey}
	if h.OAuth != nil {
		names[OAuthSecret] = h.OAuth.ClientSecret
	}
	maps.DeleteFunc(names, func(_, name string) bool { return name == "" })
	maps.Copy(names, h.SecretHeaders)
	return names
}

func (c *Checker) http(j *Job) {
	h := j.HTTP
	if origin, _ := placeholder.CutOrigin(h.URL); h.Placeholders && placeholder.Count(origin) > 0 {
		c.fail("http.url", "has a placeholder before its path", "a placeholder cannot set the host; write one job per host")
	} else if message, hint := checkURL(h.URL); message != "" {
		c.fail("http.url", message, hint)
	}
	seen := map[string]bool{}
	for _, name := range slices.Concat(SortedKeys(h.Headers), SortedKeys(h.SecretHeaders)) {
		field, lower := "http.headers."+name, strings.ToLower(name)
		switch {
		case !OnlyAlphanumeric(name, "!#$%&'*+-.^_`|~"):
			c.fail(field, "is not a valid header name", "letters, digits and -, without spaces or line breaks")
		case seen[lower]:
			c.fail(field, "is given twice", "the case of a header's name does not matter")
		case reservedHeader(lower), h.Sign != "" && slices.Contains([]string{"webhook-id", "webhook-timestamp", "webhook-signature"}, lower):
			c.fail(field, "is set by Belfry", "remove it")
		case h.OAuth != nil && lower == "authorization":
			c.fail(field, "is set by oauth", "remove one of them")
		case strings.ContainsFunc(h.Headers[name], func(r rune) bool { return isControl(r) && r != '\t' }):
			c.fail(field, "has a line break or another control character", "write it on one line")
		}
		seen[lower] = true
		if secret, ok := h.SecretHeaders[name]; ok {
			c.secretName(field+".secret", secret)
		}
	}
	if h.Sign != "" {
		c.secretName("http.sign.secret", h.Sign)
	}
	c.clientCertificate(h)
	if h.OAuth != nil {
		c.oauth(h.OAuth)
	}
	c.bodyPattern("http.require_body", h.RequireBody, h.Method)
	c.bodyPattern("http.forbid_body", h.ForbidBody, h.Method)
}

// reservedHeader reports whether a header, in lower case, names the run or frames the request.
func reservedHeader(name string) bool {
	return strings.HasPrefix(name, "belfry-") ||
		slices.Contains([]string{"content-length", "transfer-encoding", "connection", "upgrade", "te", "trailer"}, name)
}

// IsHostHeader reports whether value is a host with an optional port.
func IsHostHeader(value string) bool {
	u, err := url.Parse("//" + value)
	return err == nil && u.Host == value && u.Hostname() != "" && !strings.ContainsAny(value, `"<>`)
}

func isControl(r rune) bool { return r < ' ' || r == 0x7F }

// checkURL returns what is wrong with the address of a request. It quotes nothing, because
// addresses may hold tokens.
func checkURL(text string) (message, hint string) {
	const example = "as in https://billing.internal/close"
	u, err := url.Parse(text)
	switch {
	case text == "":
		return "is missing", example
	case strings.ContainsFunc(text, isControl):
		return "has a line break or another control character", "write it on one line"
	case strings.ContainsFunc(text, unicode.IsSpace):
		return "contains a space", "write %20 for it"
	case err != nil:
		return "is not a URL", example
	case u.Scheme != "http" && u.Scheme != "https":
		return "does not begin with http:// or https://", example
	case u.User != nil:
		return "has a user or a password, which everybody who sees the job could read", "use headers: {Authorization: {secret: NAME}}"
	case u.Hostname() == "":
		return "has no host", example
	}
	if port, err := strconv.ParseUint(cmp.Or(u.Port(), "80"), 10, 16); err != nil || port == 0 {
		return "has a port that is not between 1 and 65535", ""
	}
	return "", ""
}
