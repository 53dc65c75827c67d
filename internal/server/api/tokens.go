package api

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/core/access"
)

type tokensOutput struct {
	Body struct {
		Tokens []TokenBody `json:"tokens"`
	}
}

// TokenBody is a token without its secret.
type TokenBody struct {
	ID     string       `json:"id"`
	Name   string       `json:"name"`
	Role   access.Role  `json:"role"`
	Scope  access.Scope `json:"scope,omitzero"`
	MadeAt time.Time    `json:"made_at"`
	MadeBy string       `json:"made_by,omitempty"`
	EndsAt time.Time    `json:"ends_at,omitzero"`

	ReplacedBy string    `json:"replaced_by,omitempty" doc:"ID of the token that a rotation has created in its place."`
	LastUsedAt time.Time `json:"last_used_at,omitzero" doc:"When a server last accepted the token. It is updated at most once an hour."`
}

func shown(t access.Token) TokenBody {
	return TokenBody{ID: t.ID, Name: t.Name, Role: t.Role, Scope: t.Scope, MadeAt: t.MadeAt, MadeBy: t.MadeBy, EndsAt: t.EndsAt, ReplacedBy: t.ReplacedBy}
}

type makeInput struct {
	Body struct {
		Name   string        `json:"name" minLength:"1" maxLength:"100"`
		Role   string        `json:"role" enum:"viewer,operator,editor,admin,timers"`
		Scope  *access.Scope `json:"scope,omitzero" doc:"The jobs to which the role is limited."`
		EndsAt *time.Time    `json:"ends_at,omitzero" required:"false" nullable:"false" doc:"Expiry time. Default: never."`
	}
}

type madeOutput struct {
	Body struct {
		TokenBody
		Token   string `json:"token" doc:"The token, which is only shown once."`
		Warning string `json:"warning,omitempty" doc:"Set if the given scope is empty."`
	}
}

type tokenInput struct {
	ID string `path:"token" minLength:"1" maxLength:"64" doc:"ID of the token."`
}

type rotateInput struct {
	ID   string `path:"token" minLength:"1" maxLength:"64" doc:"ID of the token."`
	Body *struct {
		Grace  *string    `json:"grace,omitzero" required:"false" nullable:"false" maxLength:"40" doc:"How long the old token keeps working, such as 0, 1h or 7d. Default: 24h."`
		EndsAt *time.Time `json:"ends_at,omitzero" required:"false" nullable:"false" doc:"Expiry time of the new token. Default: it is valid for as long as the old one was."`
	}
}

type rotatedOutput struct {
	Body struct {
		TokenBody
		Token          string    `json:"token" doc:"The new token, which is only shown once."`
		Replaces       string    `json:"replaces" doc:"ID of the old token."`
		ReplacedEndsAt time.Time `json:"replaced_ends_at" doc:"When the old token expires."`

		Shortened []tokens.ShortenedToken `json:"shortened,omitempty" doc:"The tokens of earlier rotations whose grace period now ends sooner."`
	}
}

func (s *server) rotateToken(ctx context.Context, who access.Principal, in *rotateInput) (*rotatedOutput, error) {
	r := tokens.Rotation{Grace: tokens.DefaultGrace}
	if in.Body != nil {
		text := *cmp.Or(in.Body.Grace, new(r.Grace.String()))
		grace, err := tokens.ParseGrace(text)
		if err != nil {
			return nil, field("body.grace", err.Error(), text)
		}
		endsAt, err := optionalTime("body.ends_at", in.Body.EndsAt)
		if err != nil {
			return nil, err
		}
		r = tokens.Rotation{Grace: grace, EndsAt: endsAt}
	}
	rotated, err := s.Writer(who).RotateToken(ctx, in.ID, r)
	if err != nil {
		return nil, err
	}
	out := &rotatedOutput{}
	out.Body.TokenBody, out.Body.Token = shown(rotated.Token), rotated.Text
	out.Body.Replaces, out.Body.ReplacedEndsAt = rotated.Replaces, rotated.ReplacedEndsAt
	out.Body.Shortened = rotated.Shortened
	return out, nil
}

func (s *server) tokens() {
	const tag = "Access"
	register(s, operation{
		id: "list-tokens", route: routes.ListTokens, tag: tag, role: access.Admin,
		summary: "List tokens, except revoked ones",
	}, func(ctx context.Context, who access.Principal, _ *nothing) (*tokensOutput, error) {
		if err := who.MayAll(access.Admin); err != nil {
			return nil, err
		}
		all, err := s.Kafka.Tokens(ctx)
		if err != nil {
			return nil, err
		}
		out := &tokensOutput{}
		out.Body.Tokens = []TokenBody{}
		for _, t := range all {
			body := shown(t.Token)
			body.LastUsedAt = t.LastUsedAt
			out.Body.Tokens = append(out.Body.Tokens, body)
		}
		return out, nil
	})
	register(s, operation{
		id: "create-token", route: routes.CreateToken, tag: tag, role: access.Admin, status: http.StatusCreated,
		summary: "Create a token",
	}, func(ctx context.Context, who access.Principal, in *makeInput) (*madeOutput, error) {
		scope := *cmp.Or(in.Body.Scope, &access.Scope{})
		empty := in.Body.Scope != nil && scope.Whole() && len(scope.Timers) == 0
		noClusters := scope.Clusters != nil && len(scope.Clusters) == 0
		noLabels := scope.Labels != nil && len(scope.Labels) == 0
		widens := noClusters || noLabels
		if widens && len(scope.Timers) == 0 {
			return nil, emptyLimit("body.scope")
		}
		endsAt, err := optionalTime("body.ends_at", in.Body.EndsAt)
		if err != nil {
			return nil, err
		}
		t, text, err := s.Writer(who).CreateToken(ctx, access.Token{
			Name: in.Body.Name, Role: access.Role(in.Body.Role), Scope: scope, EndsAt: endsAt,
		})
		if err != nil {
			return nil, err
		}
		out := &madeOutput{}
		out.Body.TokenBody, out.Body.Token = shown(t), text
		if empty {
			out.Body.Warning = "the scope is empty, so the token has its role for all jobs"
		}
		return out, nil
	})
	register(s, operation{
		id: "rotate-token", route: routes.RotateToken, tag: tag, role: access.Admin, status: http.StatusCreated,
		summary: "Replace a token", errors: []int{http.StatusNotFound}, about: "The new token has the same name, role and scope. The old one expires after a grace period.",
	}, s.rotateToken)
	register(s, operation{
		id: "revoke-token", route: routes.RevokeToken, tag: tag, role: access.Admin, status: http.StatusNoContent,
		summary: "Revoke a token", errors: []int{http.StatusNotFound}, about: "This also ends sessions that were started with it.",
	}, func(ctx context.Context, who access.Principal, in *tokenInput) (*struct{}, error) {
		return nil, s.Writer(who).RevokeToken(ctx, in.ID)
	})
}
