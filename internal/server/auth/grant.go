package auth

import (
	"net/url"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/access"
)

// wildcard is the group of everybody who can log in at the provider.
const wildcard = "*"

// Grant gives a role to the members of a group.
type Grant struct {
	// Group is a value of the groups claim, a person's verified e-mail address,
	// "*@DOMAIN" for all such addresses of a domain, or "*" for everybody who can
	// log in.
	Group string
	Role  access.Role
	Scope access.Scope
}

// matches reports whether the grant applies to a user.
func (g Grant) matches(u user) bool {
	if g.Group == wildcard || slices.Contains(u.groups, g.Group) {
		return true
	}
	outsideOfDomain := u.personal && strings.HasPrefix(g.Group, wildcard+"@")
	return u.verified && !outsideOfDomain && g.namesAddress(u.email)
}

// namesAddress reports whether the grant is for the address or its domain.
func (g Grant) namesAddress(email string) bool {
	// Unicode's case folding would take other addresses for equal, such as one with the Kelvin sign.
	same := func(s string) bool { return len(s) == len(g.Group) && strings.EqualFold(s, g.Group) }
	at := strings.LastIndexByte(email, '@')
	return at > 0 && (same(email) || same(wildcard+email[at:]))
}

// isForAddresses reports whether the grant can match by an address.
func (g Grant) isForAddresses() bool { return strings.Contains(g.Group, "@") }

// restricts reports whether g, placed before other, serves to give some people less.
func (g Grant) restricts(other Grant) bool {
	return !g.Role.Includes(other.Role) || g.Role == other.Role && !g.Scope.Whole()
}

// overageAdvice explains a token for which hasOverage is true.
const overageAdvice = "the provider sent no groups because there are too many (Entra ID's overage claim); " +
	"let it send only the groups assigned to the application, or use app roles with --oidc-groups roles"

// principal derives the principal from a user's claims. The error is a *refusedError.
func (p *Provider) principal(subject string, claims map[string]any) (access.Principal, error) {
	u := p.o.userOf(subject, claims)
	first := slices.IndexFunc(p.o.Grants, func(g Grant) bool { return g.matches(u) })
	if err := p.refusal(u, claims, first); err != nil {
		return access.Principal{}, err
	}
	p.warnOfGrants(u, claims, first)
	who := access.Principal{Name: u.name, Role: p.o.Grants[first].Role, Scope: p.o.Grants[first].Scope}
	for _, g := range p.o.Grants {
		if p.o.AllGrants && g.matches(u) {
			who.Grants = append(who.Grants, access.Grant{Role: g.Role, Scope: g.Scope})
		}
	}
	if len(who.Grants) == 1 {
		who.Grants = nil
	}
	return who, nil
}

// refusal returns why a user cannot log in, or nil. first is the index of the first grant that matches, or -1.
// A user is also refused if an earlier grant, which may be meant for that user, would give less.
func (p *Provider) refusal(u user, claims map[string]any, first int) error {
	m, stricter := p.o.explain(u, claims, p.o.Grants), p.stricterGrants(first)
	groupsMatter := first < 0 || len(stricter) > 0
	switch {
	case groupsMatter && hasOverage(claims, p.o.GroupsClaim):
		return m.refuse("the role of " + u.name + " is unknown: " + overageAdvice)
	case len(stricter) > 0 && !holdsNames(claims[p.o.GroupsClaim]):
		return m.refuse("the role of " + u.name + ` is unknown: the claim "` + p.o.GroupsClaim + `" is not a list of names; check --oidc-groups`)
	case slices.ContainsFunc(stricter, func(g Grant) bool { return g.namesAddress(u.email) }):
		return m.refuse("the role of " + u.name + " is unknown, because a grant restricts this address: " + m.aboutAddress)
	case first >= 0:
		return nil
	case m.aboutAddress != "":
		return m.refuse("the grant for the address of " + u.name + " does not apply: " + m.aboutAddress)
	case len(m.missing) > 0:
		return m.refuse(u.name + ` is not in a group that has access: the provider sent no claim "` + m.missing[0] + `"; check --oidc-grant, --oidc-groups and --oidc-scopes`)
	}
	return m.refuse(u.name + " is not in a group that has access. An administrator can compare --oidc-grant with the groups in the server's log")
}

// stricterGrants returns the grants before the one with that index which give their members less. Grants that add up never do.
func (p *Provider) stricterGrants(index int) []Grant {
	if p.o.AllGrants || index < 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.o.Grants[:index]), func(g Grant) bool { return !g.restricts(p.o.Grants[index]) })
}

// warnOfGrants logs why a user who is admitted by the grant with that index may have another role than intended.
func (p *Provider) warnOfGrants(u user, claims map[string]any, index int) {
	grant, others := p.o.Grants[index], p.o.Grants[:index]
	if p.o.AllGrants {
		others = p.o.Grants
	}
	if len(others) > 0 && hasOverage(claims, p.o.GroupsClaim) {
		p.o.Log.Warn("cannot see all groups of a user, who may get a lower role than intended", "who", u.name, "role", grant.Role, "why", overageAdvice)
	}
	if m := p.o.explain(u, claims, others); len(m.near) > 0 {
		p.o.Log.With(m.attributes()...).Warn("a grant nearly matches a user, who may get another role than intended", "role", grant.Role)
	}
	if grant.Group == wildcard && isPublicIssuer(p.o.Issuer) {
		p.o.Log.Warn("--oidc-grant * admitted an account of a public provider, where anybody can sign up. Grant *@DOMAIN, addresses or groups instead", "who", u.name, "role", grant.Role)
	}
}

// warnOfWildcard logs whom a grant for "*" admits. It cannot refuse the grant, because a
// public provider may limit the client to one organisation.
func (o *OIDC) warnOfWildcard() {
	i := slices.IndexFunc(o.Grants, func(g Grant) bool { return g.Group == wildcard })
	switch {
	case i < 0:
	case isPublicIssuer(o.Issuer):
		o.Log.Warn("--oidc-grant * may admit anybody, because anybody can get an account at this provider; grant *@DOMAIN, addresses or groups instead",
			"issuer", o.Issuer, "role", o.Grants[i].Role)
	default:
		o.Log.Info("--oidc-grant * admits everybody who can log in at the provider", "issuer", o.Issuer, "role", o.Grants[i].Role)
	}
}

// googleHost is the host of Google's issuer.
const googleHost = "accounts.google.com"

// issuerURL returns an issuer in lower case. NewProvider has checked it.
func issuerURL(issuer string) *url.URL {
	u, err := url.Parse(strings.ToLower(issuer))
	if err != nil {
		return &url.URL{}
	}
	return u
}

// isPublicIssuer reports whether the provider is known to give an account to anybody.
func isPublicIssuer(issuer string) bool {
	u := issuerURL(issuer)
	if u.Hostname() == "login.microsoftonline.com" {
		const personalAccounts = "9188040d-6c67-4c5b-b112-36a304b66dad"
		tenant, _, _ := strings.Cut(strings.TrimPrefix(u.Path, "/"), "/")
		return slices.Contains([]string{"common", "organizations", "consumers", personalAccounts}, tenant)
	}
	return slices.Contains([]string{
		googleHost, "appleid.apple.com", "codeberg.org", "gitea.com", "gitlab.com", "huggingface.co", "login.live.com",
		"login.salesforce.com", "orcid.org", "slack.com", "www.facebook.com", "www.linkedin.com",
	}, u.Hostname())
}
