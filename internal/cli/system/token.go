package system

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/access"
)

// TokenCmd is "belfry token".
type TokenCmd struct {
	Create tokenCreateCmd `cmd:"" help:"Create a token and print it."`
	List   tokenListCmd   `cmd:"" help:"List the tokens."`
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
	*l, err = admin.LabelsOf(append(pairs, kong.SplitEscaped(text, ';')...))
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
	t, text, err := k.CreateToken(ctx, t)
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
	s.Note("created token %s for %s (role %s), valid %s. Copy it now, because it is not shown again", t.ID, t.Name, admin.RightsText(t.Role, t.Scope), until(t.EndsAt))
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
	all, err := k.Tokens(ctx)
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
		t.Add(k.ID, k.Name, string(k.Role), render.OrDash(admin.ScopeText(k.Scope)), k.MadeAt, render.OrDash(k.MadeBy), ends, used)
	}
	return s.Table(t, "there are no tokens; \"belfry token create NAME --role ROLE\" creates one")
}

type tokenRevokeCmd struct {
	cmdutil.BackendFlags
	ID string `arg:"" name:"token" help:"ID of the token, as \"belfry token list\" shows it."`
}

func (tokenRevokeCmd) Help() string {
	return "Servers refuse the token within seconds.\n\n" +
		"Examples:\n\n    belfry token revoke ID    # as `belfry token list` shows it"
}

// Run revokes a token.
func (c *tokenRevokeCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	if err := k.RevokeToken(ctx, c.ID); err != nil {
		return err
	}
	s.Printf("token %s is revoked\n", c.ID)
	return nil
}
