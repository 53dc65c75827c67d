package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/image"
)

type imageCmd struct {
	Pull  imagePullCmd  `cmd:"" help:"Pull images, so that no run waits for them."`
	List  imageListCmd  `cmd:"" help:"List the images on this host."`
	Prune imagePruneCmd `cmd:"" help:"Remove the images that no virtual machine uses."`
}

type imagePullCmd struct {
	imageFlags
	answer
	Images []string `arg:"" name:"image" help:"Names of images, best with their digest."`
}

func (imagePullCmd) Help() string {
	return "Workers pull an image when a job first needs it, and from then on use what they have: a tag stands for what it stood for " +
		"when it was pulled, until it is pulled again by this command. For a registry that asks who you are, use \"docker login\" before.\n\n" +
		"Examples:\n\n    belfry image pull registry.example.com/tools@sha256:…\n    belfry image pull debian:12"
}

// Run pulls images.
func (c *imagePullCmd) Run(ctx context.Context, s *session) error {
	images, err := c.open()
	if err != nil {
		return err
	}
	var pulled []image.Image
	for _, name := range c.Images {
		s.progress.Say("pulling " + name)
		i, err := images.Pull(ctx, name)
		if err != nil {
			return &exitError{exitFailed, err}
		}
		pulled = append(pulled, i)
	}
	return c.show(s, pulled, "")
}

type imageListCmd struct {
	imageFlags
	answer
}

func (imageListCmd) Help() string {
	return "Shows the images used last first.\n\nExamples:\n\n    belfry image list\n    belfry image list -o json"
}

// Run lists images.
func (c *imageListCmd) Run(s *session) error {
	images, err := c.open()
	if err != nil {
		return err
	}
	all, err := images.List()
	if err != nil {
		return err
	}
	return c.show(s, all, "no images; \"belfry image pull NAME\" gets one")
}

type imagePruneCmd struct {
	imageFlags
	answer
	Unused time.Duration `default:"0s" placeholder:"TIME" help:"Only those that nobody has used for so long, such as 720h."`
}

func (imagePruneCmd) Help() string {
	return "Shows what it removed. The next run that needs one of them pulls it again.\n\n" +
		"Examples:\n\n    belfry image prune\n    belfry image prune --unused 720h"
}

// Run removes images.
func (c *imagePruneCmd) Run(s *session) error {
	images, err := c.open()
	if err != nil {
		return err
	}
	removed, err := images.Prune(time.Now().Add(-c.Unused))
	if err != nil {
		return err
	}
	return c.show(s, removed, "nothing to remove")
}

// show answers with images.
func (a *answer) show(s *session, images []image.Image, none string) error {
	if a.Output == "json" {
		return s.asJSON(images)
	}
	t := render.NewTable("IMAGE…", "DIGEST", "SIZE", "USED")
	t.Minor("SIZE")
	for _, i := range images {
		var used any = i.Used
		if i.InUse {
			used = "now"
		}
		size := fmt.Sprintf("%.1f MiB", float64(i.Bytes)/float64(job.MiB))
		t.Add(render.OrDash(strings.Join(i.Names, ", ")), render.Abbreviate(i.Digest[:len("sha256:")+12], i.Digest), size, used)
	}
	return s.table(t, none)
}
