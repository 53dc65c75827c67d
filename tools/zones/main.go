// Command zones replaces Belfry's time zone data with the newest release of IANA.
//
//	go run ./tools/zones         write internal/core/time/tzdata/zoneinfo.zip
//	go run ./tools/zones -check  fail if there is a newer release
//
// It needs pip, and takes the compiled zones from the package tzdata of the Python Software Foundation.
package main

import (
	"archive/zip"
	"context"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

const target = "internal/core/time/tzdata/zoneinfo.zip"

func main() {
	check := flag.Bool("check", false, "fail if there is a newer release, and change nothing")
	flag.Parse()
	if err := run(context.Background(), *check); err != nil {
		fmt.Fprintln(os.Stderr, "zones:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, check bool) error {
	newest, err := download(ctx)
	if err != nil {
		return fmt.Errorf("downloading the time zone data: %w", err)
	}
	ours, offered := tzdata.BuiltIn().Version(), newest.Version()
	switch {
	case ours == offered, tzdata.Newer(ours, offered):
		fmt.Printf("The time zone data %s is up to date.\n", ours)
		return nil
	case check:
		return fmt.Errorf("the time zone data %s is older than %s. Run: make update-zones", ours, offered)
	}
	fmt.Printf("Updating the time zone data to %s. Name the zones whose jobs move in docs/operating/upgrade.md.\n", offered)
	return os.WriteFile(target, newest.Zip(), 0o600)
}

// download returns the newest data that pip can get.
func download(ctx context.Context) (tzdata.Data, error) {
	dir, err := os.MkdirTemp("", "zones")
	if err != nil {
		return tzdata.Data{}, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	pip := exec.CommandContext(ctx, "python3", "-m", "pip", "download", "--quiet", "--no-deps", "--only-binary=:all:", "--dest", dir, "tzdata")
	pip.Stderr = os.Stderr
	if err := pip.Run(); err != nil {
		return tzdata.Data{}, err
	}
	downloaded, err := os.ReadDir(dir)
	if err != nil {
		return tzdata.Data{}, err
	}
	wheel, err := zip.OpenReader(filepath.Join(dir, downloaded[0].Name()))
	if err != nil {
		return tzdata.Data{}, err
	}
	defer func() { _ = wheel.Close() }()
	zones, err := fs.Sub(wheel, "tzdata/zoneinfo")
	if err != nil {
		return tzdata.Data{}, err
	}
	return tzdata.Read(zones)
}
