package notify

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/http/httptest"
	"net/mail"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const mailPassword = "correct horse"

// mailServer is an SMTP server on loopback that keeps what it accepts. It rejects addresses
// and texts that contain "rejected", and defers "greylisted" once and "full" always.
type mailServer struct {
	implicit, noTLS bool
	helo            string // required in the greeting; "" for any
	mechanism       string // required for a login; "" for none

	addr string
	ca   string

	mu       sync.Mutex
	got      []acceptedMail
	deferred bool
}

type acceptedMail struct {
	from, text string
	to         []string
	encrypted  bool
}

// certificate returns a certificate for 127.0.0.1, and the same as PEM.
func certificate(t *testing.T) (tls.Certificate, string) {
	t.Helper()
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	return s.TLS.Certificates[0], string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
}

func (m *mailServer) start(t *testing.T) *mailServer {
	t.Helper()
	s := smtp.NewServer(smtp.BackendFunc(func(c *smtp.Conn) (smtp.Session, error) { return &mailSession{server: m, conn: c}, nil }))
	s.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	cert, ca := certificate(t)
	m.addr, m.ca = l.Addr().String(), ca
	if !m.noTLS {
		s.TLSConfig = &tls.Config{Certificates: []tls.Certificate{cert}}
	}
	if m.implicit {
		l = tls.NewListener(l, s.TLSConfig)
	}
	go func() { _ = s.Serve(l) }()
	t.Cleanup(func() { _, _ = s.Close(), l.Close() })
	return m
}

func (m *mailServer) all() []acceptedMail {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.got)
}

type mailSession struct {
	server   *mailServer
	conn     *smtp.Conn
	loggedIn bool
	mail     acceptedMail
}

func (s *mailSession) Reset()                   {}
func (s *mailSession) Logout() error            { return nil }
func (s *mailSession) AuthMechanisms() []string { return strings.Fields(s.server.mechanism) }

func (s *mailSession) Auth(mechanism string) (sasl.Server, error) {
	check := func(_, user, password string) error {
		if s.loggedIn = user == "belfry" && password == mailPassword; !s.loggedIn {
			return &smtp.SMTPError{Code: 535, Message: "not the password: " + password}
		}
		return nil
	}
	if mechanism == "XOAUTH2" {
		return xoauth2Server{s}, nil
	}
	if mechanism == sasl.Login {
		return &loginServer{check: check}, nil
	}
	return sasl.NewPlainServer(check), nil
}

// loginServer is the mechanism LOGIN, the only one with a password that Microsoft 365 offers.
type loginServer struct {
	check sasl.PlainAuthenticator
	user  string
}

func (l *loginServer) Next(response []byte) ([]byte, bool, error) {
	switch {
	case len(response) == 0:
		return []byte("Username:"), false, nil
	case l.user == "":
		l.user = string(response)
		return []byte("Password:"), false, nil
	}
	return nil, true, l.check("", l.user, string(response))
}

func reject(text string) error {
	if strings.Contains(text, "rejected") {
		return &smtp.SMTPError{Code: 550, Message: "not here"}
	}
	return nil
}

func (s *mailSession) Mail(from string, _ *smtp.MailOptions) error {
	if s.server.mechanism != "" && !s.loggedIn {
		return &smtp.SMTPError{Code: 530, Message: "authentication required"}
	}
	s.mail = acceptedMail{from: from}
	_, s.mail.encrypted = s.conn.TLSConnectionState()
	return reject(from)
}

func (s *mailSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	s.server.mu.Lock()
	defer s.server.mu.Unlock()
	if s.server.helo != "" && s.conn.Hostname() != s.server.helo {
		return &smtp.SMTPError{Code: 504, Message: "Helo command rejected"}
	}
	if strings.Contains(to, "slam") {
		_, _ = io.WriteString(s.conn.Conn(), "550 go away\r\n")
		return s.conn.Conn().Close()
	}
	if strings.Contains(to, "surplus") && len(s.mail.to) > 0 {
		return &smtp.SMTPError{Code: 552, Message: "Too many recipients"}
	}
	if strings.Contains(to, "full") {
		return &smtp.SMTPError{Code: 452, Message: "over quota"}
	}
	if strings.Contains(to, "greylisted") && !s.server.deferred {
		s.server.deferred = true
		return &smtp.SMTPError{Code: 451, Message: "later"}
	}
	if err := reject(to); err != nil {
		return err
	}
	s.mail.to = append(s.mail.to, to)
	return nil
}

func (s *mailSession) Data(r io.Reader) error {
	text, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	if err := reject(bodyPart(string(text))); err != nil {
		return err
	}
	s.mail.text = string(text)
	s.server.mu.Lock()
	defer s.server.mu.Unlock()
	s.server.got = append(s.server.got, s.mail)
	return nil
}

func bodyPart(text string) string {
	_, body, _ := strings.Cut(text, "\r\n\r\n")
	return body
}

// Parts of the settings of a target. ADDR stands for the server's address.
const (
	starttls  = `url: "smtp://ADDR", ca_file: ca, `
	withLogin = "user: belfry, secret_file: password, "
	addresses = "from: Belfry <belfry@example.org>, to: ops@example.org"
)

// mailSettings loads a target "mail" with the fields, for a server with that address and CA.
func mailSettings(t *testing.T, addr, ca, fields, allow string) Settings {
	t.Helper()
	s, err := Load(writeSettings(t, map[string]string{
		"targets.yaml": fmt.Sprintf("targets:\n  mail: {kind: email, %s}\nallow: [%s]\n", strings.ReplaceAll(fields, "ADDR", addr), allow),
		"ca":           ca, "password": "\ufeff" + mailPassword + "\r\n", "wrong": "wrong horse", "token": "good-token\n",
	}))
	require.NoError(t, err)
	return s
}

// deliverMail delivers the notices as one batch and returns their results.
func deliverMail(t *testing.T, m *mailServer, fields string, notices ...run.Notice) []error {
	t.Helper()
	o := newService(Options{URL: "https://example.org/cron", Settings: mailSettings(t, m.addr, m.ca, fields, "127.0.0.1")}, fastTiming()).outbox["mail"]
	results := make([]error, len(notices))
	var batch []*item
	for i, n := range notices {
		batch = append(batch, &item{notice: n, queuedAt: time.Now(), done: func(_ int, err error) { results[i] = err }})
	}
	require.True(t, o.deliver(t.Context(), batch))
	o.retries.Wait()
	return results
}

// readMail returns the header and the decoded body.
func readMail(t *testing.T, text string) (mail.Header, string) {
	t.Helper()
	m, err := mail.ReadMessage(strings.NewReader(text))
	require.NoError(t, err)
	body, err := io.ReadAll(quotedprintable.NewReader(m.Body))
	require.NoError(t, err)
	return m.Header, strings.ReplaceAll(string(body), "\r\n", "\n")
}

func TestEmailIsDelivered(t *testing.T) {
	for name, c := range map[string]struct {
		server *mailServer
		fields string
	}{
		"STARTTLS":   {&mailServer{mechanism: sasl.Plain}, starttls + withLogin},
		"TLS":        {&mailServer{implicit: true, mechanism: sasl.Plain}, `url: "smtps://ADDR", ca_file: ca, ` + withLogin},
		"AUTH LOGIN": {&mailServer{mechanism: sasl.Login}, starttls + withLogin},
		"helo":       {&mailServer{helo: "cron.example.org"}, starttls + "helo: cron.example.org, "},
		"token file": {&mailServer{mechanism: "XOAUTH2"}, starttls + "user: belfry, oauth_token_file: token, "},
		"no login":   {&mailServer{}, starttls},
		"plain":      {&mailServer{noTLS: true}, `url: "smtp://ADDR", plain: true, `},
	} {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, deliverMail(t, c.server.start(t), c.fields+addresses, failing("n"))[0])
			got := c.server.all()
			require.Len(t, got, 1)
			require.Equal(t, acceptedMail{"belfry@example.org", got[0].text, []string{"ops@example.org"}, !c.server.noTLS}, got[0])
			header, body := readMail(t, got[0].text)
			require.Equal(t, "[Belfry] reports/nightly: failing", header.Get("Subject"))
			require.Contains(t, body, "exit code 2, no attempts left\nhttps://example.org/cron/runs/"+string(failing("n").Run)+"\n\n    make: <b>")
		})
	}
}

func TestJobTextCannotAddHeader(t *testing.T) {
	const text = "größe\r\nBcc: eve@example.org\nX-Added: 1\rX-Other: 1\r\n\r\n.\r\nRCPT TO:<eve@example.org>\r\n"
	n := failing("n")
	n.Job, n.Reason, n.Cluster, n.Outcome.Tail = text, text, text, text+strings.Repeat("x", 2000)+"\nthe end\n"
	m := new(mailServer).start(t)
	require.NoError(t, deliverMail(t, m, starttls+addresses, n)[0])
	got := m.all()
	require.Len(t, got, 1)
	require.Equal(t, []string{"ops@example.org"}, got[0].to)
	header, body := readMail(t, got[0].text)
	for name := range header {
		require.Contains(t, []string{"From", "To", "Subject", "Date", "Message-Id", "Auto-Submitted", "Mime-Version", "Content-Type", "Content-Transfer-Encoding"}, name)
	}
	subject, err := new(mime.WordDecoder).DecodeHeader(header.Get("Subject"))
	require.NoError(t, err)
	require.Regexp(t, `^\[Belfry\] größe [^\r\n]*: failing$`, subject)
	require.Contains(t, body, "the end")
}

func TestRefusedEmailNamesSetting(t *testing.T) {
	for name, c := range map[string]struct {
		server       *mailServer
		fields, says string
	}{
		"wrong password":    {&mailServer{mechanism: sasl.Plain}, starttls + "user: belfry, secret_file: wrong, " + addresses, "code 535; check user and secret_file"},
		"no login":          {&mailServer{mechanism: sasl.Plain}, starttls + addresses, "needs user and secret_file: 530"},
		"reason":            {&mailServer{mechanism: sasl.Login}, starttls + "user: belfry, secret_file: wrong, " + addresses, "not the password: ***"},
		"greeting":          {&mailServer{helo: "cron.example.org"}, starttls + addresses, "set helo to this host's full name: 504"},
		"only XOAUTH2":      {&mailServer{mechanism: "XOAUTH2"}, starttls + withLogin + addresses, "use oauth_token_url"},
		"no AUTH":           {&mailServer{}, starttls + withLogin + addresses, "remove user and secret_file"},
		"no STARTTLS":       {&mailServer{noTLS: true}, starttls + withLogin + addresses, "offers no STARTTLS"},
		"unknown CA":        {&mailServer{}, `url: "smtp://ADDR", ` + addresses, "check ca_file"},
		"unknown CA of TLS": {&mailServer{implicit: true}, `url: "smtps://ADDR", ` + addresses, "check ca_file"},
		"wrong scheme":      {&mailServer{}, `url: "smtps://ADDR", ` + addresses, "smtp:// for 587"},
		"sender":            {&mailServer{}, starttls + "from: rejected@example.org, to: ops@example.org", "check the \"from\" setting"},
		"recipient":         {&mailServer{}, starttls + "from: a@example.org, to: rejected@example.org", "refused rejected@example.org; check the \"to\" setting"},
	} {
		t.Run(name, func(t *testing.T) {
			m := c.server.start(t)
			err := New(Options{Settings: mailSettings(t, m.addr, m.ca, c.fields, "127.0.0.1")}).Test(t.Context(), "mail")
			require.ErrorContains(t, err, c.says)
			require.NotContains(t, err.Error(), "horse")
			var why *sendError
			require.ErrorAs(t, err, &why)
			require.False(t, why.permanent || why.partial, "it is retried until the settings are corrected")
			require.Empty(t, m.all())
		})
	}
}

func TestEmailObeysAllow(t *testing.T) {
	m := new(mailServer).start(t)
	err := New(Options{Settings: mailSettings(t, m.addr, m.ca, starttls+addresses, "")}).Test(t.Context(), "mail")
	require.ErrorContains(t, err, `Belfry blocks 127.0.0.1, because it is not a public address; to permit it, add it to "allow"`)
	require.Empty(t, m.all())
}

func TestSilentMailServerTimesOut(t *testing.T) {
	m := (&mailServer{implicit: true}).start(t) // it waits for a handshake, and the client for a greeting
	p := fastTiming()
	p.requestTimeout = 50 * time.Millisecond
	err := newService(Options{Settings: mailSettings(t, m.addr, m.ca, starttls+addresses, "127.0.0.1")}, p).Test(t.Context(), "mail")
	require.ErrorContains(t, err, "timeout")
}

func TestOtherRecipientsGetEmailOnce(t *testing.T) {
	m := new(mailServer).start(t)
	to := `from: a@example.org, to: ["ops@example.org, rejected@example.org", greylisted@example.org]`
	for _, err := range deliverMail(t, m, starttls+to, failing("a"), failing("b")) {
		require.ErrorContains(t, err, "refused rejected@example.org, but the other recipients got the mail")
	}
	got := m.all()
	require.Len(t, got, 2)
	require.Equal(t, []string{"ops@example.org"}, got[0].to)
	require.Equal(t, []string{"greylisted@example.org"}, got[1].to)
	require.Contains(t, got[0].text, "failing, and 1 more")
}

func TestHangingUpOverARecipientCostsNobodyElse(t *testing.T) {
	m := new(mailServer).start(t)
	to := "from: a@example.org, to: [one@example.org, slam@example.org, two@example.org, surplus@example.org]"
	require.ErrorContains(t, deliverMail(t, m, starttls+to, failing("a"))[0], "refused slam@example.org, but the other recipients got the mail")
	got := m.all()
	require.Len(t, got, 2)
	require.Equal(t, []string{"one@example.org", "two@example.org"}, got[0].to)
	require.Equal(t, []string{"surplus@example.org"}, got[1].to)
}

func TestFullMailboxDelaysNobodyElse(t *testing.T) {
	m, p := new(mailServer).start(t), fastTiming()
	p.initialBackoff = time.Hour
	o := newService(Options{Settings: mailSettings(t, m.addr, m.ca, starttls+"from: a@example.org, to: [full@example.org, ops@example.org]", "127.0.0.1")}, p).outbox["mail"]
	t.Cleanup(o.retries.Wait)
	var results []error
	for range maxDeferred + 1 {
		it := &item{notice: failing("n"), queuedAt: time.Now(), done: func(_ int, err error) { results = append(results, err) }}
		require.True(t, o.deliver(t.Context(), []*item{it}))
	}
	require.Len(t, m.all(), maxDeferred+1)
	require.Len(t, results, 1)
	require.ErrorIs(t, results[0], errTooMany)
	require.ErrorContains(t, results[0], "full@example.org for now, but the other recipients got the mail: 452")
}

func TestSubjectNamesWorstNotice(t *testing.T) {
	m := new(mailServer).start(t)
	deliverMail(t, m, starttls+addresses, run.Notice{Job: "a", When: job.WhenRecovered}, run.Notice{Job: "b", When: job.WhenLate},
		failing("n"), run.Notice{Job: "c", When: job.WhenFailed})
	header, _ := readMail(t, m.all()[0].text)
	require.Equal(t, "[Belfry] reports/nightly: failing, and 3 more", header.Get("Subject"))
}

func TestDefaultHelo(t *testing.T) {
	require.Equal(t, "a.example.org", defaultHelo("a.example.org", &net.TCPAddr{IP: net.IPv6loopback}))
	require.Equal(t, "[IPv6:::1]", defaultHelo("a", &net.TCPAddr{IP: net.IPv6loopback}))
	require.Equal(t, "[192.0.2.1]", defaultHelo("a", &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}))
}

func TestRejectedTextCostsOnlyItsNotice(t *testing.T) {
	m, spam := new(mailServer).start(t), failing("b")
	spam.Outcome.Tail = "rejected\n"
	results := deliverMail(t, m, starttls+addresses, failing("a"), spam)
	require.NoError(t, results[0])
	require.ErrorContains(t, results[1], "did not accept the mail")
	require.Len(t, m.all(), 1)
}

func TestEmailSettings(t *testing.T) {
	for fields, want := range map[string]string{`url: "smtp://e.org"`: "e.org:587", `url: "smtps://e.org/"`: "e.org:465", `url: "smtp://[::1]", plain: true`: "[::1]:25"} {
		require.Equal(t, want, mailSettings(t, "", "", fields+", "+addresses, "").Targets["mail"].URL.Host)
	}
	const server = `kind: email, url: "smtp://e.org", `
	for fields, says := range map[string]string{
		`kind: email, url: "e.org:587"`:                             "url must be smtp://HOST",
		`kind: email, url: "smtp://me:secret@e.org"`:                "use user and secret_file",
		`kind: slack, url: "https://e.org", to: a@e.org`:            "only for the kind email",
		server + "helo: a b":                                        "helo must be",
		server + addresses + ", oauth_token_file: password":         "needs user",
		server + addresses + ", user: me, oauth_client_id: a":       "XOAUTH2 needs",
		server + "user: me":                                         "must be set together",
		server + withLogin + "plain: true":                          "plain turns encryption off",
		server + "to: a@e.org":                                      "from must be one address",
		server + "from: a@e.org":                                    "to must list 1 to 100",
		server + "from: a@e.org, to: [a@e.org, root]":               "to: entry 2 is not an address",
		server + `from: a@e.org, to: "a@e.org\r\nBcc: b@e.org"`:     "to: entry 1",
		server + addresses + ", ca_file: password":                  "ca_file contains no PEM",
		server + addresses + `, user: me, secret_file: "me:secret"`: "secret_file must be the path of a file",
	} {
		_, err := Load(writeSettings(t, map[string]string{"targets.yaml": "targets:\n  a: {" + fields + "}", "password": "me:secret"}))
		require.ErrorContains(t, err, says)
		require.NotContains(t, err.Error(), "me:secret")
	}
}
