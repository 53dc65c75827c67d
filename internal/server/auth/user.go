package auth

import (
	"cmp"
	"slices"
	"strings"
)

// The claims about a user's address. Entra ID sends claimDomainVerified instead of
// claimVerified, and Google adds claimHostedDomain for the accounts of an organisation.
const (
	claimEmail          = "email"
	claimVerified       = "email_verified"
	claimDomainVerified = "xms_edov"
	claimHostedDomain   = "hd"
)

// unverifiedPrefix marks a name that is an unverified address, which a user may have
// chosen freely. It comes first, so that it is still there where a name is shortened.
const unverifiedPrefix = "unverified:"

// user is what a provider's claims say about a user.
type user struct {
	name   string
	groups []string
	// email is the address, whether or not it is verified.
	email    string
	verified bool
	// personal says that the account does not belong to the owner of the address's domain.
	personal bool
}

// userOf reads the claims of a user.
func (o *OIDC) userOf(subject string, claims map[string]any) user {
	u := user{groups: groupsOf(claims[o.GroupsClaim])}
	u.email, _ = claims[claimEmail].(string)
	u.verified = u.email != "" && isTrue(verification(claims))
	u.personal = isPersonalAccount(o.Issuer, u.email, claims)
	if o.GroupsClaim == claimEmail && !u.verified {
		u.groups = nil
	}
	name, _ := claims[o.NameClaim].(string)
	u.name = printable(cmp.Or(name, subject))
	// Another claim can have the same text. It is trusted unless the provider denies the address:
	// Entra ID's preferred_username is set by the tenant, and is often the address too.
	nameIsAddress := name != "" && strings.EqualFold(name, u.email)
	doubtful := o.NameClaim == claimEmail || verification(claims) != nil
	if nameIsAddress && doubtful && !u.verified {
		u.name = unverifiedPrefix + u.name
	}
	return u
}

// verification returns the value of the claim that says whether the address is verified, or nil.
func verification(claims map[string]any) any {
	if value := claims[claimVerified]; value != nil {
		return value
	}
	return claims[claimDomainVerified]
}

// isTrue reports whether a claim says yes. Some providers say so with a string or a number.
func isTrue(claim any) bool {
	return slices.Contains([]any{true, "true", "True", "1", 1.0}, claim)
}

// isPersonalAccount reports whether the claims are those of a Google account that no organisation
// manages. Anybody who once received mail at an address can keep such an account, which stays verified.
func isPersonalAccount(issuer, email string, claims map[string]any) bool {
	organisation, _ := claims[claimHostedDomain].(string)
	domain := strings.ToLower(email[strings.LastIndexByte(email, '@')+1:])
	ownedByGoogle := domain == "gmail.com" || domain == "googlemail.com"
	return issuerURL(issuer).Hostname() == googleHost && organisation == "" && !ownedByGoogle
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

// holdsNames reports whether groupsOf understands all of a claim. Providers leave it out for a user without groups.
func holdsNames(claim any) bool {
	if list, isList := claim.([]any); isList {
		return len(groupsOf(list)) == len(list)
	}
	_, isName := claim.(string)
	return isName || claim == nil
}

// hasOverage reports whether the provider has left the groups out of the token, as Entra ID
// does beyond 200. It then names an API from which they could be read.
func hasOverage(claims map[string]any, groupsClaim string) bool {
	elsewhere, _ := claims["_claim_names"].(map[string]any)
	return claims[groupsClaim] == nil && (elsewhere[groupsClaim] != nil || groupsClaim == "groups" && claims["hasgroups"] != nil)
}

// addClaims adds the claims of the user info that the ID token lacks. An address and its
// verification must come from the same source, because the two can have different addresses.
func addClaims(token, info map[string]any) {
	ofToken, _ := token[claimEmail].(string)
	ofInfo, _ := info[claimEmail].(string)
	switch {
	case ofInfo == "", strings.EqualFold(ofToken, ofInfo):
	case ofToken != "":
		delete(info, claimVerified)
		delete(info, claimDomainVerified)
	case verification(info) != nil:
		delete(token, claimVerified)
		delete(token, claimDomainVerified)
	}
	for name, value := range info {
		if token[name] == nil {
			token[name] = value
		}
	}
}
