package kafka

import (
	"context"
	"errors"
	"net/http"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// RequestToken sends the client's login by HTTP Basic, and then in the form. The library does that too,
// but always returns the second error. A provider that only takes Basic answers the form with
// invalid_client, which hides that the first request had a wrong scope or met a rate limit.
func RequestToken(ctx context.Context, grant clientcredentials.Config) (*oauth2.Token, error) {
	grant.AuthStyle = oauth2.AuthStyleInHeader
	token, errBasic := grant.Token(ctx)
	if errBasic == nil {
		return token, nil
	}
	grant.AuthStyle = oauth2.AuthStyleInParams
	token, errForm := grant.Token(ctx)
	if mayRefuseLogin(errForm) && !mayRefuseLogin(errBasic) {
		return nil, errBasic
	}
	return token, errForm
}

// mayRefuseLogin reports whether a provider may give that answer because it has not found or accepted the client's login.
func mayRefuseLogin(err error) bool {
	answer, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return false
	}
	switch status := answer.Response.StatusCode; answer.ErrorCode {
	case "invalid_scope", "invalid_target", "invalid_resource", "unsupported_grant_type":
		return false
	case "invalid_client", "invalid_grant", "invalid_request":
		return true
	case "access_denied", "unauthorized_client":
		return status == http.StatusUnauthorized
	default:
		return status < http.StatusInternalServerError && status != http.StatusTooManyRequests
	}
}
