package notify

import (
	"errors"
	"fmt"
	"net"
	netmail "net/mail"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/wneessen/go-mail"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

const (
	// maxRecipients is the number of recipients that every mail server must accept.
	maxRecipients = 100
	// maxSubjectJob is the maximum length of a job's name in a subject, in characters.
	maxSubjectJob = 160
)

// emailSettings are the settings that only a target of KindEmail has.
type emailSettings struct {
	from *netmail.Address
	to   []*netmail.Address
	user string
	// plain turns STARTTLS off.
	plain bool
	// helo is the name in the greeting, or empty for the default.
	helo string
	// tokens is nil unless the login is by XOAUTH2.
	tokens *tokenSource
}

// parseEmailTarget returns a target of KindEmail, whose URL always has a port.
func parseEmailTarget(name string, f fileTarget, folder string) (Target, error) {
	t := Target{Name: name, Kind: KindEmail, email: emailSettings{user: f.User, plain: f.Plain, helo: f.Helo}}
	address, err := addressOf(f.URL, folder, f.URLFile)
	if err != nil {
		return t, err
	}
	t.URL, err = url.Parse(address)
	switch {
	case err != nil || t.URL.Hostname() == "" || t.URL.Scheme != "smtp" && t.URL.Scheme != "smtps" || strings.Trim(t.URL.Path, "/") != "" || t.URL.RawQuery != "":
		return t, errors.New("url must be smtp://HOST[:PORT] for STARTTLS, or smtps://HOST[:PORT] for TLS")
	case t.URL.User != nil:
		return t, errors.New("url must not contain a user name or password; use user and secret_file")
	case !regexp.MustCompile(`^([A-Za-z0-9._-]{0,255}|\[[A-Za-z0-9.:]{2,50}\])$`).MatchString(f.Helo):
		return t, errors.New("helo must be a host's name, such as cron.example.org, or an address in brackets")
	case (f.User == "") != (f.SecretFile == "") && !f.hasOAuth():
		return t, errors.New("user and secret_file, the file with the password, must be set together")
	case f.Plain && (t.URL.Scheme == "smtps" || f.User != "" || f.CAFile != ""):
		return t, errors.New("plain turns encryption off, so it cannot be used with smtps://, user or ca_file")
	case t.URL.Port() != "":
	case t.URL.Scheme == "smtps":
		t.URL.Host = net.JoinHostPort(t.URL.Hostname(), "465")
	case f.Plain:
		t.URL.Host = net.JoinHostPort(t.URL.Hostname(), "25")
	default:
		t.URL.Host = net.JoinHostPort(t.URL.Hostname(), "587")
	}
	if t.email.from, err = netmail.ParseAddress(f.From); err != nil {
		return t, errors.New("from must be one address, such as belfry@example.org")
	}
	if t.email.to, err = parseRecipients(f.To); err != nil {
		return t, err
	}
	if err = t.readRoots(folder, f.CAFile); err != nil {
		return t, err
	}
	if f.hasOAuth() {
		t.email.tokens, err = parseOAuth(&f, folder)
	} else if f.SecretFile != "" {
		t.Secret, err = readSecret("secret_file", folder, f.SecretFile, true)
	}
	return t, err
}

// parseRecipients reads "to": addresses separated by commas, or a list of such texts.
func parseRecipients(to any) ([]*netmail.Address, error) {
	entries, isList := to.([]any)
	if !isList && to != nil {
		entries = []any{to}
	}
	var all []*netmail.Address
	for i, entry := range entries {
		text, _ := entry.(string)
		some, err := netmail.ParseAddressList(text)
		if err != nil {
			return nil, fmt.Errorf("to: entry %d is not an address such as ops@example.org", i+1)
		}
		all = append(all, some...)
	}
	if len(all) == 0 || len(all) > maxRecipients {
		return nil, fmt.Errorf("to must list 1 to %d addresses", maxRecipients)
	}
	return all, nil
}

// emailOf returns the mail for notices. The job's name is the only text from a job that goes into a header. The same
// notices always get the same Message-ID, so that mail programs can detect a second delivery.
func (t *Target) emailOf(notices []run.Notice, outputs mailOutputs, from origin, now time.Time) *mail.Msg {
	ids := []string{from.prefix, t.Name}
	for i := range notices {
		ids = append(ids, notices[i].ID)
	}
	named := worst(notices)
	subject := fmt.Sprintf("[Belfry] %s: %s", truncate(named.Job, maxSubjectJob), strings.ReplaceAll(string(named.When), "_", " "))
	if len(named.Missing) > 0 {
		subject += ", but runs are missing"
	}
	if len(notices) > 1 {
		subject += fmt.Sprintf(", and %d more", len(notices)-1)
	}
	sender := t.email.from.Address
	m := mail.NewMsg(mail.WithNoDefaultUserAgent())
	m.FromMailAddress(t.email.from)
	m.ToMailAddress(t.email.to...)
	m.Subject(oneLine(terminal.Plain(subject)))
	m.SetDateWithValue(now)
	m.SetMessageIDWithValue(run.NoticeID(ids...) + sender[strings.LastIndexByte(sender, '@'):])
	m.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834: no out-of-office replies
	m.SetBodyString(mail.TypeTextPlain, emailText(notices, outputs, from))
	return m
}

// worst returns the first of the notices with the highest severity.
func worst(notices []run.Notice) run.Notice {
	return slices.MaxFunc(notices, func(a, b run.Notice) int { return rank(&a) - rank(&b) })
}

// emailText returns the body of a mail. Output is indented, which sets it apart from
// Belfry's own words and links.
func emailText(notices []run.Notice, outputs mailOutputs, from origin) string {
	if isSummary(notices) {
		return summary(notices, from) + "\n"
	}
	var b strings.Builder
	for _, n := range notices {
		output := outputs.of(&n)
		n.Outcome = n.Outcome.WithoutOutput()
		fmt.Fprintf(&b, "%s: %s\n", oneLine(terminal.Plain(n.Job)), plainWords(&n))
		b.WriteString(about(&n))
		if href, _ := from.link(&n); href != "" {
			b.WriteString(href + "\n")
		}
		b.WriteString(output + "\n")
	}
	return b.String()
}
