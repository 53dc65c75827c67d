package auth

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// maxLoggedGroups limits the groups of a user in one line of the log.
const maxLoggedGroups = 50

// mismatch explains to an administrator why grants did not apply to a user. It is meant for
// the log: the page of a refusal names no grants, because anybody may get to see it.
type mismatch struct {
	user    user
	near    []string // for each grant that nearly matched, what to change
	missing []string // the claims that the grants needed, but the provider did not send
	// aboutAddress says why a grant for the user's address did not apply, or is "".
	aboutAddress string
}

// explain returns why the grants, of which some may match, did not all apply to the user.
func (o *OIDC) explain(u user, claims map[string]any, grants []Grant) mismatch {
	m := mismatch{user: u}
	for _, g := range grants {
		similar := slices.IndexFunc(u.groups, func(group string) bool { return strings.EqualFold(baseName(group), baseName(g.Group)) })
		switch {
		case g.matches(u):
		case g.namesAddress(u.email):
			m.aboutAddress = addressAdvice(u, claims)
			m.near = append(m.near, g.Group+": "+m.aboutAddress)
		case similar >= 0:
			m.near = append(m.near, fmt.Sprintf("%s: the provider calls a group %s. If that is the same one, write it so in --oidc-grant", g.Group, printable(u.groups[similar])))
		}
	}
	forGroups := slices.ContainsFunc(grants, func(g Grant) bool { return g.Group != wildcard && !g.isForAddresses() })
	forAddresses := slices.ContainsFunc(grants, Grant.isForAddresses)
	if forGroups && claims[o.GroupsClaim] == nil {
		m.missing = append(m.missing, o.GroupsClaim)
	}
	switch {
	case forAddresses && u.email == "":
		m.missing = append(m.missing, claimEmail)
	case forAddresses && verification(claims) == nil:
		m.missing = append(m.missing, claimVerified)
	case m.aboutAddress != "" && u.personal:
		m.missing = append(m.missing, claimHostedDomain)
	}
	return m
}

// baseName returns the name of a group without what providers put around it:
// Keycloak's path (/staff/ops), a Windows domain (CORP\ops), or the rest of an LDAP name (cn=ops,dc=corp).
func baseName(group string) string {
	if rest, isLDAP := strings.CutPrefix(strings.ToLower(group), "cn="); isLDAP {
		group, _, _ = strings.Cut(rest, ",")
	}
	return strings.TrimSpace(group[strings.LastIndexAny(group, `/\`)+1:])
}

// addressAdvice says why a grant that names the user's address does not apply.
func addressAdvice(u user, claims map[string]any) string {
	switch {
	case u.verified:
		return "this is a personal Google account (no claim hd), which grants for a domain do not admit. Use the organisation's account, or grant the address itself"
	case verification(claims) == nil:
		return "the provider does not say that the address is verified. Let it send the claim email_verified (Entra ID: xms_edov), or grant a group"
	}
	return "the provider has not verified the address. Verify it there, or grant a group"
}

// attributes returns the mismatch for a logger.
func (m *mismatch) attributes() []any {
	groups := []string{}
	for _, group := range m.user.groups[:min(len(m.user.groups), maxLoggedGroups)] {
		groups = append(groups, printable(group))
	}
	if more := len(m.user.groups) - len(groups); more > 0 {
		groups = append(groups, fmt.Sprintf("and %d more", more))
	}
	all := []any{"who", m.user.name, "groups", groups}
	if len(m.near) > 0 {
		all = append(all, "nearly_matched", m.near)
	}
	if len(m.missing) > 0 {
		all = append(all, "missing_claims", m.missing)
	}
	return all
}

// refusedError means that the provider knows a user, but the grants give that user no role.
type refusedError struct {
	page     *httpError
	mismatch mismatch
}

// refuse returns the error whose page says why.
func (m *mismatch) refuse(why string) error {
	return &refusedError{&httpError{http.StatusForbidden, why}, *m}
}

// Error implements error.
func (e *refusedError) Error() string { return e.page.Error() }

// Unwrap returns what the user is shown.
func (e *refusedError) Unwrap() error { return e.page }
