package shard_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// This file reads the arguments of a scenario's commands.

func (p *player) subject() string {
	require.NotEmpty(p.t, p.d.CmdArgs, "%s of what?", p.d.Cmd)
	return p.d.CmdArgs[0].Key
}

func (p *player) arg(name, otherwise string) string {
	if p.d.HasArg(name) {
		p.d.ScanArgs(p.t, name, &otherwise)
	}
	return otherwise
}

func (p *player) scan(value string, into any) {
	_, err := fmt.Sscan(value, into)
	require.NoError(p.t, err, value)
}

// runID reads backup@00:10 or a name given before, as backup!r1.
func (p *player) runID(name string) run.ID {
	if parent, host, ok := strings.Cut(name, "/"); ok && strings.HasPrefix(host, "w") {
		return run.ChildID(p.runID(parent), host)
	}
	if jobName, due, ok := strings.Cut(name, "~"); ok {
		name = jobName + "~" + p.stamp(p.clock(due))
	}
	var named []run.ID
	for id, known := range p.names {
		if known == name {
			named = append(named, id)
		}
	}
	if len(named) > 0 { // two backfills of a due time give their runs the same name
		return slices.MaxFunc(named, func(a, b run.ID) int { return int(p.queue[a].Fence - p.queue[b].Fence) })
	}
	jobName, due, ok := strings.Cut(name, "@")
	require.True(p.t, ok, "no run is known as %s", name)
	return run.NewID(jobName, p.clock(due), "")
}

// clock reads 00:10, 00:10:05 or 1d+00:10, as times are printed.
func (p *player) clock(s string) time.Time {
	days, rest, ok := strings.Cut(s, "d+")
	n := 0
	if ok {
		p.scan(days, &n)
	} else {
		rest = s
	}
	if strings.Count(rest, ":") == 1 {
		rest += ":00"
	}
	at, err := time.Parse("15:04:05", rest)
	require.NoError(p.t, err)
	return midnight().AddDate(0, 0, n).Add(at.Sub(at.Truncate(24 * time.Hour)))
}
