package system

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/worker/image"
)

// ImageCmd is "belfry image".
type ImageCmd struct {
	Pull  imagePullCmd  `cmd:"" help:"Pull images, so that no run waits for them."`
	List  imageListCmd  `cmd:"" help:"List the images on this host."`
	Prune imagePruneCmd `cmd:"" help:"Remove the images that no virtual machine uses."`
}

type imagePullCmd struct {
	cmdutil.ImageFlags
	cmdutil.OutputFlag
	Images []string `arg:"" name:"image" help:"Names of images, preferably with their digest."`
}

func (imagePullCmd) Help() string {
	return "Workers pull an image when a job first needs it, and then use the cached copy. " +
		"A tag is not updated until you pull it again with this command. For a private registry, run \"docker login\" first.\n\nExamples:\n\n" +
		"    belfry image pull registry.example.com/tools@sha256:…\n    belfry image pull debian:12"
}

// Run pulls images.
func (c *imagePullCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	images, err := c.Open()
	if err != nil {
		return err
	}
	var pulled []image.Image
	for _, name := range c.Images {
		s.Progress.Say("pulling " + name)
		i, err := images.Pull(ctx, name)
		if err != nil {
			return cmdutil.WithExitCode(cmdutil.ExitFailed, err)
		}
		pulled = append(pulled, i)
	}
	return c.Show(s, pulled, "")
}

type imageListCmd struct {
	cmdutil.ImageFlags
	cmdutil.OutputFlag
}

func (imageListCmd) Help() string {
	return "Lists the most recently used images first.\n\nExamples:\n\n    belfry image list\n    belfry image list -o json"
}

// Run lists images.
func (c *imageListCmd) Run(s *cmdutil.Session) error {
	images, err := c.Open()
	if err != nil {
		return err
	}
	all, err := images.List()
	if err != nil {
		return err
	}
	return c.Show(s, all, "no images; \"belfry image pull NAME\" gets one")
}

type imagePruneCmd struct {
	cmdutil.ImageFlags
	cmdutil.OutputFlag
	Unused time.Duration `default:"0s" placeholder:"TIME" help:"Only images that have not been used for this long, such as 720h."`
}

func (imagePruneCmd) Help() string {
	return "Shows what it removed. The next run that needs one of them pulls it again.\n\n" +
		"Examples:\n\n    belfry image prune\n    belfry image prune --unused 720h"
}

// Run removes images.
func (c *imagePruneCmd) Run(s *cmdutil.Session) error {
	images, err := c.Open()
	if err != nil {
		return err
	}
	removed, err := images.Prune(time.Now().Add(-c.Unused))
	if err != nil {
		return err
	}
	return c.Show(s, removed, "nothing to remove")
}
