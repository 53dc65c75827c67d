package system

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/access"
)

// TokenCmd is "belfry token".
type TokenCmd struct {
	Create tokenCreateCmd `cmd:"" help:"Create a token and print it."`
	List   tokenListCmd   `cmd:"" help:"List the tokens."`
	Rotate tokenRotateCmd `cmd:"" help:"Replace a token, and print the new one."`
	Revoke tokenRevokeCmd `cmd:"" help:"Revoke a token."`
}

type tokenCreateCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	Name    string      `arg:"" help:"Name of the person or program that will use the token."`
	Role    string      `xor:"role" placeholder:"ROLE" help:"Role: viewer, operator, editor or admin."`
	Timers  []string    `xor:"role" placeholder:"JOB" help:"Instead of a role, only allow setting, cancelling and reading the timers of these jobs."`
	Cluster []string    `placeholder:"NAME" help:"Limit the token to jobs of these clusters."`
	Label   scopeLabels `placeholder:"NAME=VALUE" help:"Limit the token to jobs with these labels."`
	Expires string      `default:"90d" placeholder:"TIME" help:"How long the token is valid, such as 12h or 90d, or never for no limit."`
}

// scopeLabels are the labels of a token. Unlike in kong's own maps, no value replaces an earlier one.
type scopeLabels map[string]string

// Decode implements kong.MapperValue.
func (l *scopeLabels) Decode(ctx *kong.DecodeContext) (err error) {
	var text string
	if err := ctx.Scan.PopValueInto("label", &text); err != nil {
		return err
	}
	var pairs []string
	for name, value := range *l {
		pairs = append(pairs, name+"="+value)
	}
	*l, err = jobs.LabelsOf(append(pairs, kong.SplitEscaped(text, ';')...))
	return err
}

func (tokenCreateCmd) Help() string {
	return "A viewer can read. An operator can also run, pause, cancel and requeue. An editor can also write jobs. An admin can also create tokens. " +
		"An editor can use all secrets of a worker, even with --label, unless the worker's policy ties them to jobs. " +
		"The token works at once. It cannot be printed again.\n\n" +
		"Examples:\n\n    belfry token create ann --role admin\n    belfry token create deploy --role editor --cluster cluster-a --label team=data --expires 30d"
}

// Validate is called by kong.
func (c *tokenCreateCmd) Validate() error {
	if c.Role == "" && len(c.Timers) == 0 {
		return errors.New("missing flags: --role=ROLE or --timers=JOB")
	}
	return nil
}

// Run creates a token.
func (c *tokenCreateCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	role, err := access.ParseRole(c.Role)
	if len(c.Timers) > 0 {
		role = access.Timers
	} else if err != nil {
		return cmdutil.UsageError(fmt.Errorf("--role: %w", err))
	}
	t := access.Token{Name: c.Name, Role: role, Scope: access.Scope{Clusters: c.Cluster, Labels: c.Label, Timers: c.Timers}}
	lasts, err := cmdutil.Lifetime(c.Expires)
	if err != nil {
		return cmdutil.UsageError(err)
	}
	if lasts > 0 {
		t.EndsAt = time.Now().Add(lasts).UTC().Truncate(time.Second)
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	t, text, err := k.Writer.CreateToken(ctx, t)
	if err != nil {
		return err
	}
	if slices.Contains(c.Cluster, "") {
		s.Warn("--cluster has an empty name, which matches no job")
	}
	if role.Includes(access.Editor) && !t.Scope.Whole() {
		defer s.Note(`this token is limited to some jobs, but those jobs can use all secrets of their workers. To restrict that, ` +
			`set "secrets" in the workers' policy (docs/jobs/secrets.md)`)
	}
	if c.Output == "json" {
		return s.PrintJSON(struct {
			access.Token
			Text string `json:"token"`
		}{t, text})
	}
	s.Printf("%s\n", text)
	s.Note("created token %s for %s (role %s), valid %s. Copy it now, because it is not shown again", t.ID, t.Name, tokens.RightsText(t.Role, t.Scope), until(t.EndsAt))
	return nil
}

func until(at time.Time) string {
	if at.IsZero() {
		return "indefinitely"
	}
	return "until " + render.When(at)
}

type tokenListCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
}

func (tokenListCmd) Help() string {
	return "Shows names, roles, scopes, expiry times and the last use, which servers record at most once an hour. The tokens themselves cannot be shown.\n\n" +
		"Examples:\n\n    belfry token list"
}

// Run lists tokens.
func (c *tokenListCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	all, err := k.Reader.Tokens(ctx)
	if err != nil {
		return err
	}
	for i := range all {
		all[i].Hash = ""
	}
	if c.Output == "json" {
		return s.PrintJSON(all)
	}
	t := render.NewTable("TOKEN", "NAME", "ROLE", "LIMITS…", "MADE", "BY", "ENDS", "LAST USED")
	t.Extra("LAST USED")
	t.Minor("BY", "MADE")
	t.Rename("LIMITS", "SCOPE")
	t.Rename("MADE", "CREATED")
	t.Rename("ENDS", "EXPIRES")
	for _, k := range all {
		var ends any = "never"
		if !k.EndsAt.IsZero() {
			ends = k.EndsAt
		}
		var used any = "-"
		if !k.LastUsedAt.IsZero() {
			used = k.LastUsedAt
		}
		t.Add(k.ID, k.Name, string(k.Role), render.OrDash(tokens.ScopeText(k.Scope)), k.MadeAt, render.OrDash(k.MadeBy), ends, used)
	}
	return s.Table(t, "there are no tokens; \"belfry token create NAME --role ROLE\" creates one")
}

type tokenRotateCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	Name    string `arg:"" name:"token" help:"Name or ID of the token."`
	Grace   string `default:"24h" placeholder:"TIME" help:"How long the old token keeps working, such as 0, 1h or 7d (default: 24h)."`
	Expires string `placeholder:"TIME" help:"How long the new token is valid, such as 90d (default: as long as the old one was)."`
}

func (tokenRotateCmd) Help() string {
	return "The new token has the same name, role and scope, and works at once. It cannot be printed again. " +
		"The old one expires after the grace period, or when it would have expired anyway.\n\n" +
		"Examples:\n\n    belfry token rotate deploy > deploy.token\n    belfry token rotate deploy --grace 0    # it has leaked"
}

// Run rotates a token.
func (c *tokenRotateCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	rotation, err := c.rotation(time.Now())
	if err != nil {
		return cmdutil.UsageError(err)
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	all, err := k.Reader.Tokens(ctx)
	if err != nil {
		return err
	}
	// During a grace period, the name means the new token.
	current := slices.DeleteFunc(all, func(t tokens.Token) bool { return t.ReplacedBy != "" && t.ID != c.Name })
	old, err := findToken(current, c.Name)
	if err != nil {
		return err
	}
	t, err := k.Writer.RotateToken(ctx, old.ID, rotation)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return s.PrintJSON(t)
	}
	s.Printf("%s\n", t.Text)
	s.Note("created token %s for %s (role %s), valid %s. Copy it now, because it is not shown again", t.ID, t.Name, tokens.RightsText(t.Role, t.Scope), until(t.EndsAt))
	if t.ReplacedEndsAt.After(time.Now()) {
		s.Note("the old token %s works %s", t.Replaces, until(t.ReplacedEndsAt))
	} else {
		s.Note("the old token %s no longer works", t.Replaces)
	}
	for _, earlier := range t.Shortened {
		s.Note("the grace period of the earlier token %s is shortened, and ends at %s", earlier.ID, render.When(earlier.EndsAt))
	}
	return nil
}

func (c *tokenRotateCmd) rotation(now time.Time) (r tokens.Rotation, err error) {
	if r.Grace, err = tokens.ParseGrace(c.Grace); err != nil {
		return r, fmt.Errorf("--grace: %w", err)
	}
	if c.Expires == "" {
		return r, nil
	}
	lasts, ok := periods.ParseSpan(c.Expires)
	if !ok {
		return r, errors.New("--expires must be a duration such as 12h or 90d")
	}
	r.EndsAt = now.Add(lasts).UTC().Truncate(time.Second)
	return r, nil
}

// findToken returns the only token with a name or an ID.
func findToken(all []tokens.Token, nameOrID string) (tokens.Token, error) {
	found := tokens.Named(all, nameOrID, time.Now())
	switch len(found) {
	case 0:
		return tokens.Token{}, &access.NoTokenError{ID: nameOrID}
	case 1:
		return found[0], nil
	}
	var lines strings.Builder
	for _, t := range found {
		fmt.Fprintf(&lines, "\n%s  role %s, valid %s", t.ID, tokens.RightsText(t.Role, t.Scope), until(t.EndsAt))
	}
	return tokens.Token{}, cmdutil.NotFound("%d tokens have the name %q. Use the ID of one of them:%s", len(found), nameOrID, lines.String())
}

type tokenRevokeCmd struct {
	cmdutil.BackendFlags
	Name string `arg:"" name:"token" help:"Name or ID of the token."`
}

func (tokenRevokeCmd) Help() string {
	return "Servers refuse the token within seconds. If several valid tokens have the name, use the ID that \"belfry token list\" shows.\n\n" +
		"Examples:\n\n    belfry token revoke deploy\n    belfry token revoke 9f86d081884c7d65"
}

// Run revokes a token.
func (c *tokenRevokeCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	all, err := k.Reader.Tokens(ctx)
	if err != nil {
		return err
	}
	t, err := findToken(all, c.Name)
	if err != nil {
		return err
	}
	if err := k.Writer.RevokeToken(ctx, t.ID); err != nil {
		return err
	}
	s.Printf("token %s is revoked\n", t.ID)
	// A rotation may have finished since the name was looked up.
	after, _ := k.Reader.Tokens(ctx) // fails if the caller has just revoked its own token
	for _, other := range after {
		isNew := !slices.ContainsFunc(all, func(known tokens.Token) bool { return known.ID == other.ID })
		if isNew && other.Name == t.Name {
			s.Note("warning: token %s was created under the same name meanwhile, and is not revoked", other.ID)
		}
	}
	return nil
}
