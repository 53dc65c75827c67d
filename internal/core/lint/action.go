package lint

import (
	"maps"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/placeholder"
)

// The findings of this file quote no value, which may be a secret.

// suggestAction finds commands that only do what an action does. words are those of the command.
func (c *checker) suggestAction(s *subject, words []string, text string) {
	for i, word := range words {
		rest := words[i+1:]
		switch program := path.Base(word); {
		case i > 0 && words[i-1] == "echo":
		case program == "curl" && i == 0 && !strings.ContainsAny(strings.TrimSpace(text), ";|&<>`(\n") && !slices.ContainsFunc(rest, usesFile):
			c.found(s, LikeAction, "command", "the command only sends an HTTP request", "use the http field instead, which needs no process and retries based on the status code")
			return
		case program == "podman" && subcommand(rest, "run"):
			c.found(s, LikeAction, "command", "the command starts a container, which may outlive a timeout or a cancellation", "use isolation: container with an image")
			return
		case program == "kubectl" && subcommand(rest, "create", "job"):
			c.found(s, LikeAction, "command", "the run ends when the Kubernetes Job is created, even if that Job later fails",
				"to wait for the Job's result, replace command with kubernetes: {namespace: NAME, from: cronjob/NAME}")
			return
		}
	}
}

// usesFile reports whether an argument of curl reads or writes a file, which http cannot do.
func usesFile(arg string) bool {
	short := strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "--") && !strings.HasPrefix(arg, "-X")
	return short && strings.ContainsAny(arg, "oOTFK") || strings.HasPrefix(arg, "@") ||
		slices.Contains([]string{"--output", "--remote-name", "--upload-file", "--form", "--config", "--cert", "--unix-socket"}, arg)
}

// subcommand reports whether args begin with the names, after any options and their values.
func subcommand(args []string, names ...string) bool {
	for i, arg := range args {
		switch {
		case arg == names[0] && len(names) == 1:
			return true
		case arg == names[0]:
			names = names[1:]
		case !strings.HasPrefix(arg, "-") && (i == 0 || !strings.HasPrefix(args[i-1], "-")):
			return false
		}
	}
	return false
}

// request examines the HTTP request of a job.
func (c *checker) request(s *subject) {
	if s.HTTP == nil {
		return
	}
	c.pattern(s, "http.require_body", s.HTTP.RequireBody)
	c.pattern(s, "http.forbid_body", s.HTTP.ForbidBody)
	if strings.Contains(s.HTTP.URL, "#") {
		c.found(s, NotSent, "http.url", "the # and all that follows it are not sent", "write %23 for it, or remove that part")
	}
	for _, name := range slices.Sorted(maps.Keys(s.HTTP.Headers)) {
		if strings.EqualFold(name, "host") && !job.IsHostHeader(strings.TrimSpace(s.HTTP.Headers[name])) {
			c.found(s, NotSent, "http.headers."+name, "the header "+name+" is not a host name, so each run fails", "as in shop.example.org or shop.example.org:8080")
		}
		isFilled := s.HTTP.Placeholders && placeholder.Count(s.HTTP.Headers[name]) > 0
		if isCredential(name) && s.HTTP.Headers[name] != "" && !isFilled {
			c.found(s, LiteralCredential, "http.headers."+name, "this looks like a credential, and is stored in Kafka as plain text",
				"write {secret: NAME}, and keep the value on the workers")
		}
	}
	if s.HTTP.OAuth != nil && isUnencrypted(s.HTTP.OAuth.TokenURL) {
		c.found(s, PlainSecret, "http.oauth.token_url", "the client's secret crosses the network unencrypted", "use https://")
	}
	sendsSecrets := len(s.HTTP.SecretHeaders) > 0 || s.HTTP.OAuth != nil
	if sendsSecrets && isUnencrypted(s.HTTP.URL) {
		c.found(s, PlainSecret, "http.url", "the secrets in the headers cross the network unencrypted", "use https://")
	}
}

// pattern examines a pattern for the body of a response.
func (c *checker) pattern(s *subject, field, pattern string) {
	rest, opens := strings.CutPrefix(pattern, "/")
	end := strings.LastIndexByte(rest, '/')
	inSlashes := opens && end > 0 && strings.Trim(rest[end+1:], "gims") == ""
	switch {
	case strings.Contains(pattern, "\b"):
		c.found(s, OddPattern, field, `in double quotes, \b is a backspace and not the edge of a word`, "use single quotes")
	case inSlashes:
		c.found(s, OddPattern, field, "the slashes and flags are part of the pattern, so the body must contain them", "write (?i)error instead of /error/i")
	}
}

func isUnencrypted(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.Scheme == "http" && !isLoopback(u.Hostname())
}

func isCredential(header string) bool {
	name := strings.ReplaceAll(strings.ToLower(header), "_", "-")
	return slices.ContainsFunc([]string{"authorization", "cookie", "token", "secret", "password", "apikey", "api-key", "auth-key"},
		func(end string) bool { return strings.HasSuffix(name, end) })
}

func isLoopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return strings.EqualFold(host, "localhost") || err == nil && addr.IsLoopback()
}
