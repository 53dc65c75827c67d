package notify

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	netmail "net/mail"
	"net/textproto"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"

	"github.com/belfry-cron/belfry/internal/core/text/redact"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

const (
	// smtpTimeouts is how many request timeouts a session may take. It has many round
	// trips, and servers delay their greeting to deter spam.
	smtpTimeouts = 3
	// maxSMTPReplies limits what is read in a session, in bytes.
	maxSMTPReplies = 1 << 20
	// maxReconnects is how often one delivery connects again after the server has hung up on refusing a recipient.
	maxReconnects = 10
)

// sendEmail sends a mail in an SMTP session of its own. The error is a *sendError. If some recipients have the mail
// already, deferred has the others, and only they get it.
//
// The session is driven step by step here and not by the mail library, so that an error can name the setting that the
// server has refused.
func (s sender) sendEmail(ctx context.Context, t *Target, m *mail.Msg, deferred []*netmail.Address) (err error) {
	ctx, cancel := context.WithTimeout(ctx, smtpTimeouts*s.timeout)
	defer cancel()
	secret := string(t.Secret)
	if t.email.tokens != nil {
		if secret, err = t.email.tokens.token(ctx, s); err != nil {
			return &sendError{message: err.Error()}
		}
	}
	for r := (recipients{only: deferred}); ; r.reconnects++ {
		if err := s.session(ctx, t, secret, m, &r); !errors.Is(err, errHungUp) {
			return err
		}
	}
}

// errHungUp means that the server closed the connection after it had refused a recipient, and before it got the mail.
// The delivery then connects again, and leaves that recipient out.
var errHungUp = errors.New("the server closed the connection")

// session connects, logs in and submits the mail.
func (s sender) session(ctx context.Context, t *Target, secret string, m *mail.Msg, r *recipients) error {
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
		if err := t.login(c, secret); err != nil {
			return err
		}
	}
	err = t.submit(c, m, r)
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
	config := &tls.Config{ServerName: t.URL.Hostname(), RootCAs: t.roots, MinVersion: tls.VersionTLS12}
	implicit := t.URL.Scheme == "smtps"
	if implicit {
		conn = tls.Client(conn, config)
	}
	c, err := smtp.NewClient(conn, t.URL.Hostname())
	if err != nil {
		return nil, smtpError("no greeting at url (smtps:// is for port 465, smtp:// for 587 and 25)", err)
	}
	host, _ := os.Hostname() // without a name, the address serves
	name := cmp.Or(t.email.helo, defaultHelo(host, conn.LocalAddr()))
	if err := c.Hello(name); err != nil {
		return nil, smtpError("the server did not accept the greeting as "+name+"; check helo", err)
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

// defaultHelo returns the host's name if that is a full one, and else its address (RFC 5321, section 4.1.4).
func defaultHelo(host string, local net.Addr) string {
	tcp, ok := local.(*net.TCPAddr)
	switch {
	case strings.Contains(host, ".") || !ok:
		return host
	case tcp.IP.To4() == nil:
		return "[IPv6:" + tcp.IP.String() + "]"
	}
	return "[" + tcp.IP.String() + "]"
}

// login authenticates with a password or a token.
func (t *Target) login(c *smtp.Client, secret string) error {
	_, offered := c.Extension("AUTH")
	mechanisms, user := strings.Fields(strings.ToUpper(offered)), t.email.user
	var auth smtp.Auth
	sent, advice := secret, "check user and secret_file"
	switch offersOAuth := slices.Contains(mechanisms, "XOAUTH2"); {
	case t.email.tokens != nil && !offersOAuth:
		return &sendError{message: "the server offers no AUTH XOAUTH2; use secret_file in place of oauth_…, or check the port in url"}
	case t.email.tokens != nil:
		auth, sent = smtp.XOAuth2Auth(user, secret), "user="+user+"\x01auth=Bearer "+secret+"\x01\x01"
		advice = "check user, the token's scopes, and that the client may send as this user"
	case slices.Contains(mechanisms, "PLAIN"):
		auth, sent = smtp.PlainAuth("", user, secret, t.URL.Hostname(), false), "\x00"+user+"\x00"+secret
	case slices.Contains(mechanisms, "LOGIN"):
		auth = smtp.LoginAuth(user, secret, t.URL.Hostname(), false)
	case offersOAuth:
		return &sendError{message: "the server only accepts XOAUTH2, not passwords; use oauth_token_url in place of secret_file"}
	default:
		return &sendError{message: "the server offers neither AUTH PLAIN nor AUTH LOGIN; remove user and secret_file, or check the port in url"}
	}
	err := c.Auth(auth)
	reply, refused := errors.AsType[*textproto.Error](err)
	switch {
	case err == nil:
		return nil
	case !refused:
		return &sendError{message: "the server at url did not complete the login"}
	case !isRejection(err):
		advice = "the server asks to try again later"
	case t.email.tokens != nil:
		t.email.tokens.forget()
	case slices.Contains(mechanisms, "XOAUTH2"):
		advice += ", or use oauth_token_url if it does not accept passwords"
	}
	// A server may repeat what it got.
	reason := redact.New(secret, base64.RawStdEncoding.EncodeToString([]byte(sent))).Mask(reply.Msg)
	if len(secret) < redact.MinLength {
		reason = strings.ReplaceAll(reason, secret, "***")
	}
	return &sendError{message: fmt.Sprintf("the server refused the login with code %d; %s: %s", reply.Code, advice, terminal.Plain(quote(reason)))}
}

// refusals are the recipients that a server has refused in the same way, with its last reply.
type refusals struct {
	to   []*netmail.Address
	last error
}

// describe returns an error whose text is format with the addresses, or nil if there are none.
func (r refusals) describe(format string) *sendError {
	if len(r.to) == 0 {
		return nil
	}
	var all []string
	for _, to := range r.to {
		all = append(all, to.Address)
	}
	return smtpError(fmt.Sprintf(format, truncate(strings.Join(all, ", "), maxQuoted)), r.last)
}

// recipients tracks which recipients the server has refused during one delivery, which may take several sessions. only
// limits the delivery to some of the target's recipients, and is nil for all.
type recipients struct {
	only               []*netmail.Address
	rejected, deferred refusals
	reconnects         int
}

// offer sends RCPT for each of all that the server has not refused in an earlier session, and records the new refusals.
// It returns errHungUp if the server closes the connection after one, and otherwise nil.
func (r *recipients) offer(c *smtp.Client, all []*netmail.Address) error {
	for _, to := range all {
		if slices.Contains(r.rejected.to, to) || slices.Contains(r.deferred.to, to) {
			continue
		}
		switch err := c.Rcpt(envelope(to)); {
		case err == nil:
			continue
		case isRejection(err) && !isTooMany(err):
			r.rejected = refusals{append(r.rejected.to, to), err}
		default:
			r.deferred = refusals{append(r.deferred.to, to), err}
		}
		if len(r.rejected.to)+len(r.deferred.to) < len(all) && r.reconnects < maxReconnects {
			if err := c.Noop(); err != nil && !isRejection(err) {
				return errHungUp
			}
		}
	}
	return nil
}

// isTooMany reports whether err says 552 for too many recipients, which means 452 (RFC 5321, section 4.5.3.1.10).
func isTooMany(err error) bool {
	reply, ok := errors.AsType[*textproto.Error](err)
	return ok && reply.Code == 552 && (strings.HasPrefix(reply.Msg, "5.5.3") || strings.Contains(strings.ToLower(reply.Msg), "too many"))
}

// submit sends the mail to all recipients that the server accepts now. If it accepts only some, the error is partial,
// and says who is to be tried again. The error is only permanent if the server rejects the mail's content. Other
// refusals may end when the settings are corrected.
func (t *Target) submit(c *smtp.Client, m *mail.Msg, r *recipients) error {
	c.SkipSMTPUTF8(true) // headers are encoded, and relays bounce such mail if the next hop lacks the extension
	if err := c.Mail(envelope(t.email.from)); isRejection(err) {
		return smtpError(`the server refused the sender; check the "from" setting, and whether it needs user and secret_file`, err)
	} else if err != nil {
		return smtpError("the server is temporarily not accepting mail", err)
	}
	all := r.only
	if all == nil {
		all = t.email.to
	}
	if err := r.offer(c, all); err != nil {
		return err
	}
	rejected, deferred := r.rejected, r.deferred
	if len(rejected.to)+len(deferred.to) < len(all) {
		if err := writeData(c, m); err != nil {
			e := smtpError(`the server did not accept the mail; check the "from" setting, and the server's filters`, err)
			e.permanent = isRejection(err)
			return e
		}
	} else if r.only == nil {
		return cmp.Or(deferred.describe("the server did not accept %s for now"),
			rejected.describe(`the server refused %s; check the "to" setting, and whether it needs user and secret_file`))
	}
	final := rejected.describe(`the server refused %s, but the other recipients got the mail; check the "to" setting`)
	e := cmp.Or(deferred.describe("the server did not accept %s for now, but the other recipients got the mail"), final)
	if e == nil {
		return nil
	}
	e.partial, e.deferred = true, deferred.to
	if e != final {
		e.rejected = final
	}
	return e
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

// smtpError returns the error for a step of a session that has failed. what describes the step, with advice after a
// semicolon. It gives other advice if err shows that the certificate or the greeting is the cause.
func smtpError(what string, err error) *sendError {
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		what = "the server's certificate is not trusted; check ca_file and the host in url"
	}
	why := err.Error()
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		why = fmt.Sprint(reply.Code, " ", reply.Msg)
		// Many servers refuse a greeting only when they have seen a recipient.
		if step, _, _ := strings.Cut(what, ";"); regexp.MustCompile(`(?i)\b(helo|ehlo)\b`).MatchString(why) {
			what = step + "; set helo to this host's full name"
		}
	}
	if errors.Is(err, net.ErrClosed) { // by sendEmail
		why = "timeout"
	}
	return &sendError{message: what + ": " + terminal.Plain(quote(why))}
}
