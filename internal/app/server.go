package app

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/belfry-cron/belfry/internal/app/httpserver"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/app/resources"
	"github.com/belfry-cron/belfry/internal/app/serving"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/notify"
)

// ServerOptions are the options of a server process.
type ServerOptions struct {
	Process process.Options
	HTTP    httpserver.Options

	// Data is the folder for the history and the session key.
	Data string
	// KeyFile contains the session key. Several servers with the same host name
	// must share it. If it is empty, the server creates a key of its own in
	// Data.
	KeyFile string
	// HistoryFolders are where other commands of the same user look for the history.
	HistoryFolders []string
	// Login is nil without single sign-on.
	Login *serving.Login
	// Notices are the targets of notices. If it is nil, this server delivers
	// none.
	Notices *notify.Settings

	// OnServe is called with the URL once the server has started.
	OnServe func(url string)
}

// Server runs the web interface, the API, the webhooks and the delivery of notices until ctx ends.
func Server(ctx context.Context, o ServerOptions) (err error) {
	log := o.Process.Log
	stack := lifecycle.NewStack(log)
	defer func() { err = errors.Join(err, stack.Close(lifecycle.StopMargin)) }()
	shares := resources.FitDescriptors(resources.DescriptorNeeds{Serves: true}, log)
	parts := process.StartParts(ctx, o.Process, stack, o.Data)
	serverParts, err := serving.OpenParts(ctx, parts, stack, serving.Settings{HTTP: o.HTTP, Login: o.Login, Notices: o.Notices}, log)
	if err != nil {
		return err
	}
	p, err := process.Open(ctx, o.Process, stack, parts, nil)
	if err != nil {
		return lifecycle.IgnoreCanceled(ctx, err)
	}
	key, err := serving.SessionKey(o.KeyFile, o.Data)
	if err != nil {
		return err
	}
	p.ReportParts(ctx)
	server, err := serving.Start(ctx, p, serverParts, serving.Options{Data: o.Data, Key: key, MaxConnections: shares.Connections, Ensure: p.EnsureTopics})
	if err != nil {
		return lifecycle.IgnoreCanceled(ctx, err)
	}
	announceHistory(p, o.HistoryFolders, o.Data)
	p.Started()
	o.OnServe(server.URL())
	return p.Group.Wait(ctx)
}

// announceHistory notes in one of the folders that the history is in data, so that other commands of this user can read it
// instead of Kafka. The note has the server's name, which is unique on its machine.
func announceHistory(p *process.Process, folders []string, data string) {
	if len(folders) == 0 {
		return
	}
	err := process.Announce(p.Stack, folders, p.Names.Prefix+p.Name, filepath.Join(data, history.FileName))
	if err != nil {
		p.Log.Info("other belfry commands on this machine only find the history if BELFRY_DATA names its folder", "error", err)
	}
}
