package auth

import (
	"net/http"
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

// matches reports whether the grant applies to a person. email is "" unless it is verified.
func (g Grant) matches(groups []string, email string) bool {
	if g.Group == wildcard || slices.Contains(groups, g.Group) {
		return true
	}
	// Unicode's case folding would take other addresses for equal, such as one with the Kelvin sign.
	same := func(s string) bool { return len(s) == len(g.Group) && strings.EqualFold(s, g.Group) }
	at := strings.LastIndexByte(email, '@')
	return at > 0 && (same(email) || same(wildcard+email[at:]))
}

// restricts reports whether g, placed before other, serves to give some people less.
func (g Grant) restricts(other Grant) bool {
	return !g.Role.Includes(other.Role) || g.Role == other.Role && !g.Scope.Whole()
}

// overageAdvice explains a token for which hasOverage is true.
const overageAdvice = "the provider sent no groups because there are too many (Entra ID's overage claim); " +
	"let it send only the groups assigned to the application, or use app roles with --oidc-groups roles"

// principal derives the principal from a person's claims.
func (p *Provider) principal(subject string, claims map[string]any) (access.Principal, error) {
	name, _ := claims[p.o.NameClaim].(string)
	if name == "" {
		name = subject
	}
	name = printable(name)
	if verified, present := claims["email_verified"].(bool); p.o.NameClaim == "email" && present && !verified {
		return access.Principal{}, &httpError{http.StatusForbidden, "the provider has not verified the address of " + name}
	}
	groups, email := groupsOf(claims[p.o.GroupsClaim]), verifiedEmail(claims)
	first := slices.IndexFunc(p.o.Grants, func(g Grant) bool { return g.matches(groups, email) })
	overage := hasOverage(claims, p.o.GroupsClaim)
	switch {
	case overage && (first < 0 || p.mayRestrict(first)):
		return access.Principal{}, &httpError{http.StatusForbidden, "the role of " + name + " is unknown: " + overageAdvice}
	case first < 0 && claims[p.o.GroupsClaim] == nil:
		return access.Principal{}, &httpError{
			http.StatusForbidden,
			name + " is not in a group that has access: the provider sent no claim \"" + p.o.GroupsClaim + "\"; check --oidc-grant, --oidc-groups and --oidc-scopes",
		}
	case first < 0:
		return access.Principal{}, &httpError{http.StatusForbidden, name + " is not in a group that has access"}
	}
	grant := p.o.Grants[first]
	mayLackGrants := first > 0 || p.o.AllGrants
	if overage && mayLackGrants {
		p.o.Log.Warn("cannot see all groups of a user, who may get a lower role than intended", "who", name, "role", grant.Role, "why", overageAdvice)
	}
	if grant.Group == wildcard && isPublicIssuer(p.o.Issuer) {
		p.o.Log.Warn("--oidc-grant * admitted an account of a public provider, where anybody can sign up. Grant *@DOMAIN, addresses or groups instead", "who", name, "role", grant.Role)
	}
	who := access.Principal{Name: name, Role: grant.Role, Scope: grant.Scope}
	for _, g := range p.o.Grants {
		if p.o.AllGrants && g.matches(groups, email) {
			who.Grants = append(who.Grants, access.Grant{Role: g.Role, Scope: g.Scope})
		}
	}
	if len(who.Grants) == 1 {
		who.Grants = nil
	}
	return who, nil
}

// mayRestrict reports whether a grant before the one with that index would give its members less. Grants that add up never do.
func (p *Provider) mayRestrict(index int) bool {
	return !p.o.AllGrants && slices.ContainsFunc(p.o.Grants[:index], func(g Grant) bool { return g.restricts(p.o.Grants[index]) })
}

// groupsOf returns the names in a claim, which is one name or a list.
func groupsOf(claim any) []string {
	var groups []string
	switch value := claim.(type) {
	case string:
		groups = append(groups, value)
	case []any:
		for _, g := range value {
			if text, ok := g.(string); ok {
				groups = append(groups, text)
			}
		}
	}
	return groups
}

// verifiedEmail returns a person's address, or "" unless the provider says that it has
// verified it. Some providers say so with a string.
func verifiedEmail(claims map[string]any) string {
	email, _ := claims["email"].(string)
	if verified := claims["email_verified"]; verified != true && verified != "true" {
		return ""
	}
	return email
}

// hasOverage reports whether the provider has left the groups out of the token, as Entra ID
// does beyond 200. It then names an API from which they could be read.
func hasOverage(claims map[string]any, groupsClaim string) bool {
	elsewhere, _ := claims["_claim_names"].(map[string]any)
	return claims[groupsClaim] == nil && (elsewhere[groupsClaim] != nil || groupsClaim == "groups" && claims["hasgroups"] != nil)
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

// isPublicIssuer reports whether the provider is known to give an account to anybody.
func isPublicIssuer(issuer string) bool {
	u, err := url.Parse(strings.ToLower(issuer))
	if err != nil {
		return false
	}
	if u.Hostname() == "login.microsoftonline.com" {
		const personalAccounts = "9188040d-6c67-4c5b-b112-36a304b66dad"
		tenant, _, _ := strings.Cut(strings.TrimPrefix(u.Path, "/"), "/")
		return slices.Contains([]string{"common", "organizations", "consumers", personalAccounts}, tenant)
	}
	return slices.Contains([]string{
		"accounts.google.com", "appleid.apple.com", "codeberg.org", "gitea.com", "gitlab.com", "huggingface.co", "login.live.com",
		"login.salesforce.com", "orcid.org", "slack.com", "www.facebook.com", "www.linkedin.com",
	}, u.Hostname())
}
