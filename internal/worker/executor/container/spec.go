package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/client"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// minShares and maxShares are the kernel's bounds of cpu.shares.
const minShares, maxShares = 2, 1 << 18

// specOf returns the container for a, without its name and working directory. The image sets
// what a leaves open.
func (e *Executor) specOf(a *executor.Attempt, args []string) (client.ContainerCreateOptions, error) {
	var spec client.ContainerCreateOptions
	if why := e.host.Policy.RefusesAction(&a.Action); why != "" {
		return spec, fmt.Errorf("the worker's --policy must allow it: %s", why)
	}
	base := []string{executor.UnbufferedPython}
	if a.User != "" {
		base = append(base, "USER="+a.User, "LOGNAME="+a.User)
	}
	env, err := a.Environment(base)
	if err != nil {
		return spec, err
	}
	if _, own := a.Env["HOSTNAME"]; !own {
		env = append([]string{"HOSTNAME"}, env...) // unsets that of the engine, which other runs lack
	}
	id, stdin := &a.Identity, a.Stdin != ""
	spec.Config = &container.Config{
		Image: a.Image, User: a.User, Env: env, StopSignal: string(a.StopSignal),
		AttachStdin: stdin, OpenStdin: stdin, StdinOnce: stdin, AttachStdout: true, AttachStderr: true,
		Labels: map[string]string{
			labelWorker: e.host.Name, labelInstance: e.instance, labelJob: id.Job, labelRun: id.RunID,
			labelInstallation: e.host.Installation, labelDataDir: e.host.DataDir,
			labelAttempt: strconv.Itoa(id.Attempt), labelFence: strconv.FormatInt(id.Fence, 10),
		},
	}
	if len(args) > 0 {
		spec.Config.Entrypoint, spec.Config.Cmd = args[:1], args[1:]
	}
	spec.HostConfig = &container.HostConfig{
		Init:        new(true),                         // as process 1, the command would ignore SIGTERM
		LogConfig:   container.LogConfig{Type: "none"}, // the engine would store the output with its secrets
		NetworkMode: container.NetworkMode(cmp.Or(a.Network, "none")),
		Mounts:      e.mountsOf(a),
		Resources:   limitsOf(a.Resources),
		OomScoreAdj: keeper.CommandOOMScore(0),
	}
	if !e.o.Setuid {
		spec.HostConfig.SecurityOpt = []string{"no-new-privileges"}
	}
	return spec, nil
}

// withImageUser adds USER and LOGNAME for the image's own user, where neither the job nor the image sets them.
// The engine does not tell the name of a user that is a number.
func withImageUser(env []string, i image) []string {
	name, _, _ := strings.Cut(cmp.Or(i.user, "root"), ":")
	if _, err := strconv.Atoi(name); err == nil {
		return env
	}
	for _, prefix := range []string{"USER=", "LOGNAME="} {
		isSet := slices.ContainsFunc(slices.Concat(env, i.env), func(entry string) bool { return strings.HasPrefix(entry, prefix) })
		if !isSet {
			env = append(env, prefix+name)
		}
	}
	return env
}

// hasOwnInit reports whether the container starts with /init, as images with s6-overlay do. That
// program refuses to run unless it is process 1.
func hasOwnInit(a *executor.Attempt, i image) bool {
	command := a.Command
	if len(command) == 0 {
		command = i.entryPoint
	}
	return len(command) > 0 && command[0] == "/init"
}

// limitsOf returns limits that mean what they mean for a command of the host.
func limitsOf(r job.Resources) container.Resources {
	limits := container.Resources{Memory: int64(r.Memory), MemorySwap: int64(r.Memory)} // no swap
	if r.CPU > 0 {
		limits.CPUShares = min(max(int64(math.Round(1024*r.CPU)), minShares), maxShares)
	}
	if r.Pids > 0 {
		limits.PidsLimit = new(int64(r.Pids) + 1) // the init counts
	}
	if r.Disk > 0 {
		limits.Ulimits = []*container.Ulimit{{Name: "fsize", Soft: int64(r.Disk), Hard: int64(r.Disk)}}
	}
	return limits
}

// mountsOf returns the volumes of a as the worker's policy defines them.
func (e *Executor) mountsOf(a *executor.Attempt) []mount.Mount {
	var mounts []mount.Mount
	for _, name := range a.Volumes {
		v := e.host.Policy.Volumes[name]
		m := mount.Mount{Type: mount.TypeVolume, Source: v.Source, Target: v.Target, ReadOnly: v.ReadOnly}
		if path.IsAbs(v.Source) {
			m.Type = mount.TypeBind
		}
		mounts = append(mounts, m)
	}
	return mounts
}

// checkVolumes fails if a named volume or a folder is missing, for which the engine would create an empty one.
func (e *Executor) checkVolumes(ctx context.Context, mounts []mount.Mount) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	for _, m := range mounts {
		if m.Type != mount.TypeVolume {
			if e.wouldCreate(ctx, m.Source) {
				return fmt.Errorf("folder %s does not exist: create it, or correct the source in the worker's policy", m.Source)
			}
			continue
		}
		_, err := e.engine.VolumeInspect(ctx, m.Source, client.VolumeInspectOptions{})
		if errdefs.IsNotFound(err) {
			return fmt.Errorf("the container engine has no volume %q: create it, or correct the source in the worker's policy", m.Source)
		}
		if err != nil {
			return e.engine.explain("looking for volume "+m.Source, err)
		}
	}
	return nil
}

// wouldCreate reports whether a folder is missing and the engine is Podman. Docker refuses such a mount
// itself. A worker in a container does not see the engine's folders, so it cannot tell.
func (e *Executor) wouldCreate(ctx context.Context, folder string) bool {
	missing := func(path string) bool {
		_, err := os.Stat(path)
		return errors.Is(err, fs.ErrNotExist)
	}
	if !missing(folder) || !missing("/run/.containerenv") {
		return false
	}
	version, err := e.engine.ServerVersion(ctx, client.ServerVersionOptions{})
	return err == nil && len(version.Components) > 0 && strings.HasPrefix(version.Components[0].Name, "Podman")
}
