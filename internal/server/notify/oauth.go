package notify

import (
	"context"
	"errors"
	"net"
	"net/url"
	"strings"

	"golang.org/x/oauth2"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/tokencache"
)

// tokenSource gets the tokens for XOAUTH2. Its settings are those of a login to Kafka.
type tokenSource struct {
	settings kafka.OAuth
	cache    tokencache.Cache
}

// oauth returns the target's oauth_… settings in the form that package kafka takes.
func (f *fileTarget) oauth() kafka.OAuth {
	return kafka.OAuth{
		TokenURL: f.TokenURL, ClientID: f.ClientID, ClientSecretFile: f.ClientSecretFile, RefreshTokenFile: f.RefreshTokenFile,
		Scopes: strings.Join(f.Scopes, " "), CAFile: f.OAuthCA, TokenFile: f.TokenFile,
	}
}

func (f *fileTarget) hasOAuth() bool { return f.oauth() != kafka.OAuth{} }

// parseOAuth returns the source of a target's tokens.
func parseOAuth(f *fileTarget, folder string) (*tokenSource, error) {
	a := f.oauth()
	u, err := url.Parse(a.TokenURL)
	switch {
	case f.User == "" || f.SecretFile != "":
		return nil, errors.New("a login with oauth_… needs user, the address of the mailbox, and no secret_file")
	case a == kafka.OAuth{TokenFile: a.TokenFile}:
	case a.TokenFile != "":
		return nil, errors.New("oauth_token_file replaces the identity provider: remove it, or all other oauth_… settings")
	case a.TokenURL == "" || a.ClientID == "" || a.ClientSecretFile == "":
		return nil, errors.New("XOAUTH2 needs oauth_token_url, oauth_client_id and oauth_client_secret_file, or else oauth_token_file")
	case err != nil || u.Host == "" || u.User != nil || u.Scheme != "https" && (u.Scheme != "http" || !net.ParseIP(u.Hostname()).IsLoopback()):
		return nil, errors.New("oauth_token_url must begin with https://, and contain no user or password")
	}
	for _, file := range []struct {
		field string
		name  *string
	}{{"oauth_client_secret_file", &a.ClientSecretFile}, {"oauth_refresh_token_file", &a.RefreshTokenFile}, {"oauth_ca", &a.CAFile}, {"oauth_token_file", &a.TokenFile}} {
		if *file.name == "" {
			continue
		}
		if _, err := readNamed(file.field, folder, *file.name, maxFile, true); err != nil {
			return nil, err
		}
		*file.name = pathIn(folder, *file.name)
	}
	return &tokenSource{settings: a}, nil
}

// token returns a token that has at least half of its lifetime left. If that is not known, it gets a new one.
func (t *tokenSource) token(ctx context.Context, s sender) (string, error) {
	return t.cache.Get(ctx, "", func(ctx context.Context) (*oauth2.Token, error) { return t.fetch(ctx, s) })
}

// forget drops the token, because the mail server has refused it.
func (t *tokenSource) forget() { t.cache.LimitAge("", 0) }

// fetch gets a new access token. If the identity provider also replaces the refresh token, it stores the new one for
// the next time.
func (t *tokenSource) fetch(ctx context.Context, s sender) (*oauth2.Token, error) {
	given, err := t.settings.RefreshToken()
	if err != nil {
		return nil, err
	}
	refresh := s.refreshTokens.latest(given)
	token, err := t.settings.Token(ctx, s.dial, refresh)
	if err != nil {
		return nil, err
	}
	if given != "" && token.RefreshToken != "" && token.RefreshToken != refresh {
		s.refreshTokens.store(given, token.RefreshToken)
	}
	return &token, nil
}
