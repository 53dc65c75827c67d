package notify

import (
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/core/text/redact"
)

// mask hides the target's secrets and address in text, which is the target's answer or an error about it. Any part of
// an address may be a token, so all parts are masked. So is the proxy's login, because the error page of a proxy may
// quote the request.
func (t *Target) mask(text string, proxy egress.Proxy) string {
	parts := append(strings.Split(t.URL.Path, "/"), t.URL.Path, t.URL.RawQuery)
	for name, values := range t.URL.Query() {
		parts = append(append(parts, name), values...)
	}
	secrets := slices.Concat(parts, t.custom.secrets, proxy.Secrets(), []string{string(t.Secret)})
	if host := t.URL.Hostname(); net.ParseIP(host) == nil { // some services give each customer a random name
		secrets = append(secrets, host)
	}
	text = redact.New(secrets...).Mask(text)

	// Package redact ignores short parts of the address, and pieces of a part. Mask those where they are whole words.
	word := regexp.MustCompile(`(?:%[0-9A-Fa-f]{2})*[\pL\pN]+`)
	ofAddress := word.FindAllString(strings.Join(parts, " "), -1)
	return word.ReplaceAllStringFunc(text, func(found string) string {
		decoded, _ := url.PathUnescape(found) // the expression only finds valid escapes
		isPart := slices.ContainsFunc(ofAddress, func(part string) bool { return strings.EqualFold(part, word.FindString(decoded)) })
		if isPart {
			return "***"
		}
		return found
	})
}
