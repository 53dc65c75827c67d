package notify

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	netmail "net/mail"
	"net/textproto"
	"os"
	"slices"
	"strings"

	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"

	"github.com/belfry-cron/belfry/internal/core/terminal"
)

const (
	// smtpTimeouts is how many request timeouts a session may take. It has many round
	// trips, and servers delay their greeting to deter spam.
	smtpTimeouts = 3
	// maxSMTPReplies limits what is read in a session, in bytes.
	maxSMTPReplies = 1 << 20
)

// sendEmail sends a mail in a session of its own. The error is a *sendError. It takes the
// steps of the session itself, so that an error can name the setting that was refused.
func (s sender) sendEmail(ctx context.Context, t *Target, m *mail.Msg) error {
	ctx, cancel := context.WithTimeout(ctx, smtpTimeouts*s.timeout)
	defer cancel()
	conn, err := s.dial(ctx, "tcp", t.URL.Host)
	if err != nil {
		return smtpError("connecting to url", err)
	}
	defer func() { _ = conn.Close() }()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	c, err := t.greet(limitedConn{conn, io.LimitReader(conn, maxSMTPReplies)})
	if err != nil {
		return err
	}
	if t.email.user != "" {
		if err := t.login(c); err != nil {
			return err
		}
	}
	err = t.submit(c, m)
	_ = c.Quit() // the server has already decided
	return err
}

// limitedConn is a connection that is read through a limit.
type limitedConn struct {
	net.Conn
	limited io.Reader
}

// Read implements io.Reader.
func (c limitedConn) Read(p []byte) (int, error) { return c.limited.Read(p) }

// greet begins a session, which is encrypted unless the target is plain.
func (t *Target) greet(conn net.Conn) (*smtp.Client, error) {
	config := &tls.Config{ServerName: t.URL.Hostname(), RootCAs: t.email.roots, MinVersion: tls.VersionTLS12}
	implicit := t.URL.Scheme == "smtps"
	if implicit {
		conn = tls.Client(conn, config)
	}
	c, err := smtp.NewClient(conn, t.URL.Hostname())
	if err == nil {
		host, _ := os.Hostname()
		err = c.Hello(cmp.Or(host, "localhost"))
	}
	if err != nil {
		return nil, smtpError("no greeting at url (smtps:// is for port 465, smtp:// for 587 and 25)", err)
	}
	if implicit || t.email.plain {
		return c, nil
	}
	if offered, _ := c.Extension("STARTTLS"); !offered {
		return nil, &sendError{message: "the server at url offers no STARTTLS; use smtps://, or set plain: true to send without encryption"}
	}
	if err := c.StartTLS(config); err != nil {
		return nil, smtpError("STARTTLS with the server at url failed", err)
	}
	return c, nil
}

// login authenticates. Its errors have only the code of a reply, whose text may repeat
// the password.
func (t *Target) login(c *smtp.Client) error {
	_, offered := c.Extension("AUTH")
	var auth smtp.Auth
	switch mechanisms := strings.Fields(strings.ToUpper(offered)); {
	case slices.Contains(mechanisms, "PLAIN"):
		auth = smtp.PlainAuth("", t.email.user, string(t.Secret), t.URL.Hostname(), false)
	case slices.Contains(mechanisms, "LOGIN"):
		auth = smtp.LoginAuth(t.email.user, string(t.Secret), t.URL.Hostname(), false)
	default:
		return &sendError{message: "the server offers neither AUTH PLAIN nor AUTH LOGIN; remove user and secret_file, or check the port in url"}
	}
	err := c.Auth(auth)
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		return &sendError{message: fmt.Sprintf("the server refused the login with code %d; check user and secret_file", reply.Code)}
	}
	if err != nil {
		return &sendError{message: "the server at url did not complete the login"}
	}
	return nil
}

// submit hands the mail over for all recipients that the server does not reject for good.
// Only a rejected text is permanent: other refusals end when the settings are corrected.
func (t *Target) submit(c *smtp.Client, m *mail.Msg) error {
	c.SkipSMTPUTF8(true) // headers are encoded, and relays bounce such mail if the next hop lacks the extension
	if err := c.Mail(envelope(t.email.from)); err != nil {
		return smtpError("the server refused the sender; check from, and whether it needs user and secret_file", err)
	}
	var rejected []string
	var last error
	for _, to := range t.email.to {
		if err := c.Rcpt(envelope(to)); isRejection(err) {
			rejected, last = append(rejected, to.Address), err
		} else if err != nil {
			return smtpError("the server did not accept "+to.Address+" in to for now", err)
		}
	}
	refused := "the server refused " + truncate(strings.Join(rejected, ", "), maxQuoted)
	if len(rejected) == len(t.email.to) {
		return smtpError(refused+"; check to, and whether it needs user and secret_file", last)
	}
	if err := writeData(c, m); err != nil {
		e := smtpError("the server did not accept the mail; check from, and the server's filters", err)
		e.permanent = isRejection(err)
		return e
	}
	if last != nil {
		e := smtpError(refused+", but the others have the mail; check to", last)
		e.partial = true
		return e
	}
	return nil
}

func writeData(c *smtp.Client, m *mail.Msg) error {
	w, err := c.Data()
	if err != nil {
		return err
	}
	if _, err := m.WriteTo(w); err != nil {
		return err
	}
	return w.Close()
}

// envelope returns an address as the commands of SMTP take it.
func envelope(a *netmail.Address) string { return (&netmail.Address{Address: a.Address}).String() }

// isRejection reports whether err is a reply that SMTP defines as permanent.
func isRejection(err error) bool {
	reply, ok := errors.AsType[*textproto.Error](err)
	return ok && reply.Code >= 500
}

// smtpError returns the error of a step of a session.
func smtpError(what string, err error) *sendError {
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		what = "the server's certificate is not trusted; check ca_file and the host in url"
	}
	why := err.Error()
	if errors.Is(err, net.ErrClosed) { // by sendEmail
		why = "timeout"
	}
	return &sendError{message: what + ": " + terminal.Plain(quote(why))}
}
