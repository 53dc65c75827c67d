package notify

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
)

// Kind is the protocol of a target.
type Kind string

// The kinds of targets.
const (
	KindWebhook   Kind = "webhook"
	KindSlack     Kind = "slack"
	KindPagerDuty Kind = "pagerduty"
	KindEmail     Kind = "email"
)

// pagerDutyURL is the address of PagerDuty's Events API v2.
const pagerDutyURL = "https://events.pagerduty.com/v2/enqueue"

// Target is a receiver of notices.
type Target struct {
	Name string
	Kind Kind
	URL  *url.URL
	// Secret signs requests to webhooks, or is the integration key of
	// PagerDuty or the password of a mail server. It is empty for other targets.
	Secret []byte
	// NotifyHosts says whether the target is told about the hosts of its jobs. If it is nil, its kind decides.
	NotifyHosts *bool

	// roots are the certificates of ca_file. Nil means the system's.
	roots       *x509.CertPool
	authorities []*x509.Certificate // the same, because a pool cannot list them
	email       emailSettings
	custom      customRequest
	// digest changes with the settings of the target, its files, the allowed addresses and the proxy.
	digest string
}

// wantsHostNotices reports whether t is told about the hosts of its jobs. That is the default, except for a webhook
// with the standard body. The program behind such a webhook may only know the occasions of jobs, so the target must set
// notify_hosts.
func (t *Target) wantsHostNotices() bool {
	if t.NotifyHosts != nil {
		return *t.NotifyHosts
	}
	return t.Kind != KindWebhook || t.custom.body != nil
}

// Settings contains the targets by name, and the allowed addresses.
type Settings struct {
	Targets map[string]Target
	// Allowed contains addresses that can be reached in addition to public
	// ones. Its hosts can have any address.
	Allowed egress.List
	// Proxy is for all targets but those of KindEmail.
	Proxy egress.Proxy
	// Hosts lists the targets that are told about hosts. If it is nil, the jobs of each host decide.
	Hosts []string
	// Dialer replaces the network of webhooks in tests.
	Dialer func(ctx context.Context, network, address string) (net.Conn, error)

	// path is the file. fixed says that it cannot be read again, as with a pipe, and optional that it need not exist.
	path            string
	fixed, optional bool
	// unread says that the file has not been read yet. given is its path as the user has written it, for errors.
	unread bool
	given  string
	// broken has the targets whose definition has an error, or whose own files cannot be read. Their notices wait.
	broken map[string]brokenTarget
}

type brokenTarget struct {
	kind Kind
	err  error
}

// file is the format of the settings.
type file struct {
	Targets map[string]fileTarget `yaml:"targets"`
	Allow   []string              `yaml:"allow"`
	Hosts   *[]string             `yaml:"notify_hosts"`
	Proxy   string                `yaml:"proxy"`
	NoProxy []string              `yaml:"no_proxy"`
}

// fileTarget is the format of a target.
type fileTarget struct {
	Kind       Kind   `yaml:"kind"`
	URL        string `yaml:"url"`
	URLFile    string `yaml:"url_file"`
	SecretFile string `yaml:"secret_file"`
	CAFile     string `yaml:"ca_file"`

	NotifyHosts *bool `yaml:"notify_hosts"`

	// These are only for KindWebhook. The value of a header is a text or {file: PATH}.
	Body    any            `yaml:"body"`
	Headers map[string]any `yaml:"headers"`
	MaxText *int           `yaml:"max_text"`

	// These are only for KindEmail. To is a text or a list.
	From  string `yaml:"from"`
	To    any    `yaml:"to"`
	User  string `yaml:"user"`
	Plain bool   `yaml:"plain"`
	Helo  string `yaml:"helo"`

	// These are for a login to a mail server with XOAUTH2.
	TokenURL         string   `yaml:"oauth_token_url"`
	ClientID         string   `yaml:"oauth_client_id"`
	ClientSecretFile string   `yaml:"oauth_client_secret_file"`
	RefreshTokenFile string   `yaml:"oauth_refresh_token_file"`
	Scopes           []string `yaml:"oauth_scopes"`
	OAuthCA          string   `yaml:"oauth_ca"`
	TokenFile        string   `yaml:"oauth_token_file"`
}

// maxFile is the maximum size of a settings file and maxSecret that of a file
// with a secret, in bytes. minSecret is the minimum length of a secret for
// signatures.
const (
	maxFile   = 1 << 20
	maxSecret = 4 << 10
	minSecret = 16
)

// maxTargets limits the targets, each of which has an outbox and metrics.
const maxTargets = 100

// Load reads the settings. Paths in them are relative to their folder. Errors
// name the file and the mistake. They quote no value, since an address or a key
// may have been written in the wrong place.
func Load(path string) (Settings, error) {
	s, err := loadUsable(path)
	if err := cmp.Or(s.firstBroken(), err); err != nil {
		return Settings{}, err
	}
	return s, nil
}

// firstBroken returns the error of the first broken target, or nil.
func (s *Settings) firstBroken() error {
	if len(s.broken) == 0 {
		return nil
	}
	return s.broken[slices.Min(slices.Collect(maps.Keys(s.broken)))].err
}

// loadUsable is like Load, but does not fail for an error in one target. It lists that target in broken instead,
// because one missing secret must not stop the other targets.
func loadUsable(path string) (Settings, error) {
	text, err := readFile(path, maxFile)
	if err != nil {
		return Settings{}, fmt.Errorf("reading the notice targets: %w", err)
	}
	var f file
	root, err := yamlfile.Decode(text, &f)
	if err != nil {
		return Settings{}, fmt.Errorf("reading the notice targets: %s: %w", path, err)
	}
	if len(f.Targets) > maxTargets {
		return Settings{}, fmt.Errorf("%s defines %d notice targets, but the limit is %d", path, len(f.Targets), maxTargets)
	}
	s := Settings{Targets: map[string]Target{}, broken: map[string]brokenTarget{}, path: absolute(path), fixed: isPipe(path)}
	for _, name := range slices.Sorted(maps.Keys(f.Targets)) {
		if len(name) > job.MaxTarget || strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-") != "" {
			return Settings{}, fmt.Errorf("%s: target number %d: the name can only contain letters, digits and . _ -, at most %d characters",
				path, 1+slices.Index(root.Get("targets").Keys(), name), job.MaxTarget)
		}
		keepSpelling(f.Targets[name].Body, root.Get("targets", name, "body"))
		keepSpelling(f.Targets[name].Headers, root.Get("targets", name, "headers"))
		digest, fixed := digestOf(f.Targets[name], &f, filepath.Dir(path))
		t, err := parseTarget(name, f.Targets[name], filepath.Dir(path))
		if err != nil {
			s.broken[name] = brokenTarget{t.Kind, fmt.Errorf("%s: target %q: %w", path, name, err)}
			continue
		}
		t.digest, s.fixed = digest, s.fixed || fixed
		t.NotifyHosts = f.Targets[name].NotifyHosts
		if t.NotifyHosts != nil && f.Hosts != nil && *t.NotifyHosts != slices.Contains(*f.Hosts, name) {
			return Settings{}, fmt.Errorf("%s: target %q: its notify_hosts contradicts the list notify_hosts; remove one of them", path, name)
		}
		s.Targets[name] = t
	}
	if f.Hosts != nil {
		s.Hosts = append([]string{}, *f.Hosts...)
	}
	if i := slices.IndexFunc(s.Hosts, func(name string) bool { return !slices.Contains(s.Names(), name) }); i >= 0 {
		return Settings{}, fmt.Errorf("%s: notify_hosts: entry %d is not the name of a target", path, i+1)
	}
	if s.Allowed, err = egress.ParseList(f.Allow); err != nil {
		return Settings{}, fmt.Errorf("%s: allow: %w", path, err)
	}
	if s.Proxy, err = egress.ParseProxy(f.Proxy, f.NoProxy); err != nil {
		return Settings{}, fmt.Errorf("%s: proxy and no_proxy: %w", path, err)
	}
	return s, nil
}

// Names returns the names of the targets, sorted. It is never nil, though s may be.
func (s *Settings) Names() []string {
	if s == nil || len(s.Targets)+len(s.broken) == 0 {
		return []string{}
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(s.Targets)), maps.Keys(s.broken))
	slices.Sort(names)
	return names
}

// parseTarget checks the definition of one target, and reads the files that it names. Relative paths start at folder.
func parseTarget(name string, f fileTarget, folder string) (Target, error) {
	kind, address, addressFile, secretFile := Kind(strings.ToLower(string(f.Kind))), f.URL, f.URLFile, f.SecretFile
	t := Target{Name: name, Kind: kind}
	if slices.Contains([]Kind{"teams", "discord", "telegram", "ntfy"}, kind) {
		return t, errors.New("this service needs kind: webhook and a body; docs/jobs/notices.md has the recipe")
	}
	if kind != KindWebhook && (f.Body != nil || f.Headers != nil || f.MaxText != nil) {
		return t, errors.New("body, headers and max_text are only for the kind webhook")
	}
	switch kind {
	case KindEmail:
		return parseEmailTarget(name, f, folder)
	case KindWebhook, KindSlack:
	case KindPagerDuty:
		if address == "" && addressFile == "" {
			address = pagerDutyURL
		}
		if secretFile == "" {
			return t, errors.New("secret_file is missing; it must name a file with the integration key of the service")
		}
	default:
		return t, errors.New("kind must be webhook, slack, pagerduty or email")
	}
	if f.From != "" || f.To != nil || f.User != "" || f.Plain || f.Helo != "" || f.hasOAuth() {
		return t, errors.New("from, to, user, plain, helo and oauth_… are only for the kind email")
	}
	address, err := addressOf(address, folder, addressFile)
	if err != nil {
		return t, err
	}
	t.URL, err = url.Parse(address)
	if err != nil || t.URL.Host == "" || t.URL.Scheme != "https" && t.URL.Scheme != "http" {
		return t, errors.New("url must begin with https:// or http://") // it may be secret
	}
	if t.URL.User != nil {
		return t, errors.New("url must not contain a user name or password; use secret_file to sign requests")
	}
	if err = t.readRoots(folder, f.CAFile); err != nil {
		return t, err
	}
	if t.custom, err = parseCustom(&f, folder); err != nil || secretFile == "" {
		return t, err
	}
	if t.Secret, err = readSecret("secret_file", folder, secretFile, kind != KindWebhook); err == nil && kind == KindWebhook && len(t.Secret) < minSecret {
		err = fmt.Errorf("secret_file: %s contains %d bytes, but at least %d are required; create a secret with \"openssl rand -hex 32\"", secretFile, len(t.Secret), minSecret)
	}
	return t, err
}

// readRoots reads the certificates of ca_file, unless name is empty.
func (t *Target) readRoots(folder, name string) error {
	if name == "" {
		return nil
	}
	pem, err := readNamed("ca_file", folder, name, maxFile, true)
	if err != nil {
		return err
	}
	t.roots, t.authorities = x509.NewCertPool(), host.Certificates(string(pem))
	if !t.roots.AppendCertsFromPEM(pem) {
		return errors.New("ca_file contains no PEM certificate")
	}
	return nil
}

// Ends returns when the ca_file of each target expires. s may be nil.
func (s *Service) Ends() (ends []expiry.End) {
	if s == nil {
		return nil
	}
	for name, t := range s.current().Targets {
		ends = append(ends, expiry.OfAuthorities(expiry.NoticeCA, name, t.authorities))
	}
	return ends
}

// addressOf returns the address, which can be in a separate file, because those
// of chats are secret.
func addressOf(address, folder, addressFile string) (string, error) {
	switch {
	case address != "" && addressFile != "":
		return "", errors.New("has both url and url_file")
	case address != "":
		return address, nil
	case addressFile == "":
		return "", errors.New("needs url or url_file")
	}
	text, err := readSecret("url_file", folder, addressFile, true)
	return string(text), err
}

// readSecret reads a small file with a secret, which the setting field names. isText says that the file may be in
// another encoding, such as UTF-16. It is false for the secret of a signature, which may be any bytes.
func readSecret(field, folder, name string, isText bool) ([]byte, error) {
	return readNamed(field, folder, name, maxSecret, isText)
}

// readNamed reads the file that a setting names, without surrounding white space.
func readNamed(field, folder, name string, most int64, isText bool) ([]byte, error) {
	name = pathIn(folder, name)
	text, err := readFile(name, most)
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, fmt.Errorf("%s must be the path of a file, relative to %s: %w", field, folder, failed.Err)
	}
	if err != nil {
		return nil, err
	}
	if isText {
		text = textfile.Decode(text)
	}
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return nil, fmt.Errorf("%s is empty", name)
	}
	return text, nil
}

// pathIn returns the path of a file that the settings in folder name.
func pathIn(folder, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(folder, name)
}

// readFile returns the content of a file, or an error if it has more than most bytes.
func readFile(path string, most int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, most+1))
	if err == nil && int64(len(text)) > most {
		err = fmt.Errorf("%s is longer than %d bytes", path, most)
	}
	return text, err
}
