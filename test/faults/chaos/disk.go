package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// diskOwner is the broker that has a disk of its own, if an experiment asks for one.
const diskOwner = "broker-3"

// disk is an ext4 file system in a file.
type disk struct{ image, dir string }

func (l *lab) disk() disk {
	return disk{filepath.Join(l.dir, "disk.img"), filepath.Join(l.dir, "kafka", diskOwner, "data")}
}

// run runs a script that knows the disk as $image and $dir.
func (d disk) run(ctx context.Context, script string) error {
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Env = append(os.Environ(), "image="+d.image, "dir="+d.dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return nil
}

// mountDisk also removes a folder that Kafka would take for a partition.
const mountDisk = `mount -o loop,errors=remount-ro "$image" "$dir"; rm -rf "$dir/lost+found"`

func (d disk) make(ctx context.Context) error {
	return d.run(ctx, `mkdir -p "$dir"; truncate -s 1G "$image"; mkfs.ext4 -q -m 0 "$image"; `+mountDisk)
}

// fill uses up the disk.
func fill(v *victim, _ []string) action {
	return spoil(v.lab, `fallocate -l 1G "$dir/filler" || true; cat /dev/zero >"$dir/filler-rest" || true`, `rm "$dir"/filler*`, syscall.ENOSPC)
}

// damage has the file system find an error, upon which it is read-only.
func damage(v *victim, _ []string) action {
	return spoil(v.lab, `sync -f "$dir"; echo chaos >"/sys/fs/ext4/$(basename "$(findmnt -no SOURCE "$dir")")/trigger_fs_error"`,
		`umount "$dir"; e2fsck -fy "$image" || [ $? = 1 ]; `+mountDisk, syscall.EROFS)
}

// spoil took effect if writing fails with that error. The broker is stopped for the repair.
func spoil(l *lab, harm, repair string, with error) action {
	d, owner := l.disk(), l.node(diskOwner)
	return action{
		Do: func(ctx context.Context) error {
			l.struck = true
			return d.run(ctx, harm)
		},
		Undo: func(ctx context.Context) error {
			return errors.Join(owner.end(ctx), d.run(ctx, repair), owner.Start(ctx))
		},
		Took: func(context.Context) bool {
			probe := filepath.Join(d.dir, "probe")
			defer func() { _ = os.Remove(probe) }()
			return errors.Is(os.WriteFile(probe, make([]byte, 1<<20), 0o600), with)
		},
	}
}
