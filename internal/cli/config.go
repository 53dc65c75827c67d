package cli

import (
	"github.com/alecthomas/kong"

	"github.com/belfry-cron/belfry/internal/cli/settings"
)

// configPath is the --config flag.
type configPath string

// BeforeResolve reads the settings file before kong resolves the flags, because
// the file contains values for them.
func (g *general) BeforeResolve(ctx *kong.Context, full settings.FullParser) error {
	if command := ctx.Selected(); command != nil && command.Name == helpWord { // also with broken settings
		return nil
	}
	path := ""
	for _, flag := range ctx.Flags() {
		if flag.Name == "config" {
			if v, ok := ctx.FlagValue(flag).(configPath); ok {
				path = string(v)
			}
		}
	}
	var err error
	g.doubts, err = settings.Load(ctx, full, path, g.shared)
	return err
}
