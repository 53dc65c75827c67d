package roles

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/app/httpserver"
	"github.com/belfry-cron/belfry/internal/app/serving"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/auth"
)

// historyFlag is shared by the commands that keep a history.
type historyFlag struct {
	HistoryRetention cmdutil.Retention `default:"90d" placeholder:"AGE" env:"BELFRY_HISTORY_RETENTION" help:"How long the history keeps runs, dead letters, notices and the audit log (default: ${default})."`
}

// ServerCmd is "belfry server".
type ServerCmd struct {
	cmdutil.Connection `set:"wait=2m"`
	role

	HTTP       string `name:"http" default:"${http}" placeholder:"HOST:PORT" env:"BELFRY_HTTP" help:"Address of the web interface and the API."`
	Data       string `default:"belfry-server" placeholder:"DIR" env:"BELFRY_DATA" help:"Folder for the server's copy of the data. Each server has its own, and rebuilds it if necessary."`
	SessionKey string `name:"session-key" placeholder:"FILE" predictor:"file" env:"BELFRY_SESSION_KEY" help:"File with at least 32 random bytes to sign sessions. Servers behind the same host name must share it (default: each creates its own)."`

	webFlags
	historyFlag
	cmdutil.Targets
}

// webFlags say how people reach the web interface and log in. The commands server and up share them.
type webFlags struct {
	HTTPCert  string   `name:"http-cert" placeholder:"FILE" predictor:"file" env:"BELFRY_HTTP_CERT" help:"TLS certificate (PEM)."`
	HTTPKey   string   `name:"http-key" placeholder:"FILE" predictor:"file" env:"BELFRY_HTTP_KEY" help:"Key of the TLS certificate (PEM)."`
	HTTPPlain bool     `name:"http-plain" env:"BELFRY_HTTP_PLAIN" help:"Allow connections from other hosts without encryption."`
	Proxy     []string `placeholder:"ADDRESS" env:"BELFRY_PROXY" help:"Addresses or networks of reverse proxies that handle TLS. Other hosts then cannot connect."`
	PublicURL string   `name:"public-url" placeholder:"URL" env:"BELFRY_PUBLIC_URL" help:"URL at which users reach the server, such as https://belfry.example.org or https://example.org/cron."`
	Host      []string `placeholder:"NAME" env:"BELFRY_HOST" help:"Also accept HTTP requests for these host names."`
	APIRate   int      `name:"api-rate" placeholder:"N" env:"BELFRY_API_RATE" help:"Requests a second that each token or person may send (default: 50)."`
	Hooks     string   `placeholder:"FILE" predictor:"file" env:"BELFRY_HOOKS" help:"File that defines incoming webhooks (docs/jobs/webhooks.md)."`

	OIDCIssuer     string   `name:"oidc-issuer" placeholder:"URL" env:"BELFRY_OIDC_ISSUER" help:"OpenID Connect provider for logins."`
	OIDCClient     string   `name:"oidc-client" placeholder:"ID" env:"BELFRY_OIDC_CLIENT" help:"Client ID of Belfry at the provider."`
	OIDCSecretFile string   `name:"oidc-secret-file" placeholder:"FILE" predictor:"file" env:"BELFRY_OIDC_SECRET_FILE" help:"File with the client secret."`
	OIDCName       string   `name:"oidc-name" default:"email" placeholder:"CLAIM" env:"BELFRY_OIDC_NAME" help:"Claim with a person's name."`
	OIDCGroups     string   `name:"oidc-groups" default:"groups" placeholder:"CLAIM" env:"BELFRY_OIDC_GROUPS" help:"Claim with a person's groups."`
	OIDCScopes     []string `name:"oidc-scopes" placeholder:"SCOPE" env:"BELFRY_OIDC_SCOPES" help:"Scopes to request besides openid (default: profile, email, and groups if the provider offers it)."`
	OIDCGrant      []string `name:"oidc-grant" sep:"none" placeholder:"GROUP=ROLE" env:"BELFRY_OIDC_GRANT" help:"Role of a group's members: GROUP=ROLE. Append @cluster=NAME or @label=NAME=VALUE to limit it. GROUP may be a person's address, *@DOMAIN, or * for everybody. Can be repeated; the first match applies."`
	OIDCAllGrants  bool     `name:"oidc-all-grants" env:"BELFRY_OIDC_ALL_GRANTS" help:"Apply all grants that match a person, not only the first. Each role is limited to the scope of its own grant."`
}

func (ServerCmd) Help() string {
	return "Any number of servers can use the same Kafka. People log in with a token or through an OpenID Connect provider; " +
		"\"belfry token create\" creates the first token.\n\n" +
		"Examples:\n\n    belfry server --brokers kafka-1:9092 --data /var/lib/belfry\n" +
		"    belfry server --http :8443 --http-cert cert.pem --http-key key.pem\n" +
		"    belfry server --oidc-issuer https://login.example.org --oidc-client belfry --public-url https://belfry.example.org \\\n" +
		"      --oidc-grant ops=admin --oidc-grant data=editor@cluster=cluster-a@label=team=data\n\n" +
		"In the last example, members of the provider's group ops are admins. Those of the group data can edit the jobs in cluster-a that have the label team=data."
}

// Run runs a server until it is interrupted.
func (c *ServerCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	http, login, err := c.web(c.HTTP)
	if err != nil {
		return cmdutil.UsageError(err)
	}
	release, err := c.claimName("server-" + cmdutil.Hostname())
	if err != nil {
		return err
	}
	defer release()
	node, err := c.node(s, &c.Connection, c.Name)
	if err != nil {
		return err
	}
	node.HistoryRetention = time.Duration(c.HistoryRetention)
	return app.Server(ctx, app.ServerOptions{
		Process: node, HTTP: http, Data: c.Data, HistoryFolders: cmdutil.HistoryFolders(), KeyFile: c.SessionKey, Login: login, Notices: c.Settings(),
		OnServe: func(url string) { s.Log.Info("serving the web interface and the API", "url", url, "data", c.Data) },
	})
}

// web returns the HTTP options for an address, and the OIDC provider if there is one.
func (c *webFlags) web(addr string) (httpserver.Options, *serving.Login, error) {
	o := httpserver.Options{
		Addr: addr, CertFile: c.HTTPCert, KeyOfCert: c.HTTPKey, PublicURL: c.PublicURL, Hosts: c.Host, Plain: c.HTTPPlain,
		Rate: c.APIRate, Hooks: c.Hooks,
	}
	if c.APIRate < 0 {
		return o, nil, errors.New("--api-rate must not be negative")
	}
	for _, text := range c.Proxy {
		p, err := network(text)
		if err != nil {
			return o, nil, err
		}
		o.Proxies = append(o.Proxies, p)
	}
	if err := o.Check(); err != nil {
		return o, nil, err
	}
	oidc, err := c.oidc(&o)
	if oidc == nil {
		return o, nil, err
	}
	return o, &serving.Login{OIDC: *oidc, SecretFile: c.OIDCSecretFile}, nil
}

// network parses an address or a network.
func network(text string) (netip.Prefix, error) {
	if addr, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(addr, addr.BitLen()), nil
	}
	p, err := netip.ParsePrefix(text)
	if err != nil {
		return p, fmt.Errorf("--proxy %s: neither an address nor a network, such as 10.0.0.0/8", text)
	}
	return p, nil
}

// oidc returns the settings of the OIDC provider, or nil.
func (c *webFlags) oidc(http *httpserver.Options) (*auth.OIDC, error) {
	if c.OIDCIssuer == "" {
		if c.OIDCClient != "" || len(c.OIDCGrant) > 0 {
			return nil, fmt.Errorf("--oidc-client and --oidc-grant need --oidc-issuer")
		}
		return nil, nil
	}
	switch {
	case c.OIDCClient == "":
		return nil, fmt.Errorf("--oidc-issuer needs --oidc-client")
	case http.PublicURL == "":
		return nil, fmt.Errorf("--oidc-issuer needs --public-url, because the provider redirects people there")
	case len(c.OIDCGrant) == 0:
		return nil, fmt.Errorf("--oidc-issuer needs --oidc-grant, because otherwise nobody may do anything; --oidc-grant '*=viewer' lets everybody read")
	}
	o := &auth.OIDC{
		Issuer: c.OIDCIssuer, ClientID: c.OIDCClient, NameClaim: c.OIDCName, GroupsClaim: c.OIDCGroups, AllGrants: c.OIDCAllGrants,
		Scopes:   strings.Fields(strings.Join(c.OIDCScopes, " ")), // providers' manuals separate them by blanks
		Redirect: strings.TrimSuffix(http.PublicURL, "/") + auth.CallbackPath,
	}
	for text := range strings.Lines(strings.Join(c.OIDCGrant, "\n")) { // a variable has one per line
		g, err := grant(strings.TrimSpace(text))
		if err != nil {
			return nil, err
		}
		o.Grants = append(o.Grants, g)
	}
	return o, nil
}

// grant parses GROUP=ROLE with its optional limits.
func grant(text string) (auth.Grant, error) {
	parts := splitGrant(text)
	group, role, ok := strings.CutLast(parts[0], "=")
	if !ok || group == "" {
		return auth.Grant{}, fmt.Errorf("--oidc-grant %s: must have the form GROUP=ROLE, such as ops=admin", text)
	}
	g := auth.Grant{Group: group}
	var err error
	if g.Role, err = access.ParseRole(role); err != nil {
		return g, fmt.Errorf("--oidc-grant %s: %w", text, err)
	}
	for _, limit := range parts[1:] {
		kind, value, _ := strings.Cut(limit, "=")
		switch {
		case kind == "cluster" && value != "":
			g.Scope.Clusters = append(g.Scope.Clusters, value)
		case kind == "label" && strings.Contains(value, "="):
			name, is, _ := strings.Cut(value, "=")
			if g.Scope.Labels == nil {
				g.Scope.Labels = map[string]string{}
			}
			g.Scope.Labels[name] = is
		default:
			return g, fmt.Errorf("--oidc-grant %s: a limit must have the form @cluster=NAME or @label=NAME=VALUE", text)
		}
	}
	return g, nil
}

// splitGrant splits a grant at each @ that begins a limit. Any other @ belongs to the name
// of the group or to the value of a label, which may be addresses.
func splitGrant(text string) []string {
	var parts []string
	for part := range strings.SplitSeq(text, "@") {
		last := len(parts) - 1
		switch {
		case last < 0, strings.HasPrefix(part, "cluster="), strings.HasPrefix(part, "label="):
			parts = append(parts, part)
		case last == 0 && !endsWithRole(parts[0]), last > 0 && strings.HasPrefix(parts[last], "label=") && !strings.Contains(part, "="):
			parts[last] += "@" + part
		default: // a misspelt limit, which grant refuses
			parts = append(parts, part)
		}
	}
	return parts
}

func endsWithRole(text string) bool {
	_, role, ok := strings.CutLast(text, "=")
	_, err := access.ParseRole(role)
	return ok && err == nil
}
