package job

import "strings"

const maxScopes = 32

// OAuth says how a call gets its token, by the client credentials grant.
type OAuth struct {
	TokenURL string `json:"token_url"`
	ClientID string `json:"client_id"`
	// ClientSecret is the name of a secret.
	ClientSecret string   `json:"client_secret"`
	Scopes       []string `json:"scopes,omitempty"`
	Audience     string   `json:"audience,omitempty"`
}

// Fields declares the fields of client credentials.
func (o *OAuth) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{Name: "token_url", Value: &o.TokenURL, Version: Version7, Required: true, Max: MaxURL, Help: "The token endpoint of the OAuth provider."},
		{Name: "client_id", Value: &o.ClientID, Version: Version7, Required: true, Help: "The client's ID."},
		{Name: "client_secret", Value: &o.ClientSecret, Version: Version7, Required: true, Secret: true, Help: "The OAuth client secret. In a job file, write `{secret: NAME}`."},
		{Name: "scopes", Value: &o.Scopes, Version: Version7, Max: maxScopes, RecordLimit: 100, Help: "The OAuth scopes to request."},
		{Name: "audience", Value: &o.Audience, Version: Version7, Help: "The OAuth audience to request, if the provider requires one."},
	})
}

// hasCredentials reports whether h has a client certificate or OAuth.
func (h *HTTP) hasCredentials() bool {
	return h.ClientCert != "" || h.ClientKey != "" || h.OAuth != nil
}

func (c *Checker) clientCertificate(h *HTTP) {
	if h.ClientCert == "" {
		if h.ClientKey != "" {
			c.fail("http.client_key", "needs client_cert", "as in client_cert: {secret: billing/cert}")
		}
		return
	}
	c.secretName("http.client_cert.secret", h.ClientCert)
	if h.ClientKey != "" {
		c.secretName("http.client_key.secret", h.ClientKey)
	}
	if strings.HasPrefix(strings.ToLower(h.URL), "http:") {
		c.fail("http.client_cert", "needs a url with https://", "")
	}
}

func (c *Checker) oauth(o *OAuth) {
	if message, _ := checkURL(o.TokenURL); message != "" {
		c.fail("http.oauth.token_url", message, "as in https://login.example.org/token")
	} else if strings.Contains(o.TokenURL, "{") {
		c.fail("http.oauth.token_url", "cannot have a placeholder", "")
	}
	if o.ClientID == "" {
		c.fail("http.oauth.client_id", "is missing", "")
	}
	if o.ClientSecret == "" {
		c.fail("http.oauth.client_secret", "is missing", "as in {secret: billing/client}")
		return
	}
	c.secretName("http.oauth.client_secret.secret", o.ClientSecret)
}
