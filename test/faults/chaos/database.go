package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	postgres = "postgres"
	// connectionsPerWorker is enough for the default slots, the one further slot, and a connection that is still closing.
	connectionsPerWorker = 10
	// querySeconds is longer than a command may be idle before it can count as stuck.
	querySeconds = 15
)

// query adds so many jobs for each worker, which wait for a PostgreSQL with few connections. It took effect if the
// database has answered a query.
func query(v *victim, settings []string) action {
	a := v.lab.arm
	released := filepath.Join(a.Dir, "released")
	workers := len(slices.DeleteFunc(a.members(), func(name string) bool { return strings.HasPrefix(name, "scheduler") }))
	var psql string
	apply := func(ctx context.Context, schedule string) error {
		work := fmt.Sprintf(`if [ -e %q ]; then :; elif %s -c 'SELECT pg_sleep(%d)'; then echo answered >>%[4]q; else echo refused >>%[4]q; fi`,
			released, psql, querySeconds, a.queriesFile())
		f := site.NewJobFile(a.Journal)
		for i := range int(number(settings[0])) * workers {
			f.Add(fmt.Sprint(greedy, "querying-", i), schedule, work, 0, "overlap: skip")
		}
		return a.Apply(ctx, greedy+"jobs.yaml", f.String())
	}
	return action{
		Do: func(ctx context.Context) (err error) {
			psql, err = a.startPostgres(ctx, connectionsPerWorker*workers)
			if err != nil {
				return err
			}
			return apply(ctx, "*/5 * * * * *")
		},
		Undo: func(ctx context.Context) error {
			return errors.Join(apply(ctx, ""), os.WriteFile(released, nil, 0o600))
		},
		Took: func(context.Context) bool { return a.queries("answered") > 0 },
	}
}

// queriesFile has a line for each query that has ended: "answered" or "refused".
func (a *arm) queriesFile() string { return filepath.Join(a.Dir, "queries") }

// queries counts the queries that have ended with a result.
func (a *arm) queries(result string) int {
	text, _ := os.ReadFile(a.queriesFile()) // it only exists after that attack
	return strings.Count(string(text), result)
}

// startPostgres starts a PostgreSQL that ends with the arm, and returns the shell command that connects to it. It only
// listens on a socket in the folder of the lab, which workers reach from any network.
func (a *arm) startPostgres(ctx context.Context, connections int) (psql string, err error) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) == 0 {
		return "", errors.New("PostgreSQL is not installed (Debian: apt-get install postgresql; its service is not needed)")
	}
	bin, data := filepath.Dir(found[len(found)-1]), filepath.Join(a.Dir, postgres)
	// PostgreSQL refuses to run as root. Its shared memory ends with the namespace, also if it is killed.
	asNobody := []string{"unshare", "--ipc", "--map-user=65534", "--map-group=65534"}
	initdb := slices.Concat(asNobody, []string{filepath.Join(bin, "initdb"), "--no-sync", "--no-locale", "-A", "trust", "-U", "chaos", data})
	out, err := exec.CommandContext(ctx, initdb[0], initdb[1:]...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("initdb: %w\n%s", err, out)
	}
	a.Binaries[postgres], a.Wrappers[postgres] = filepath.Join(bin, postgres), asNobody
	server, err := a.StartProgram(postgres, "-D", data, "-h", "", "-k", a.Dir, "-N", strconv.Itoa(connections), "-c", "dynamic_shared_memory_type=sysv")
	if err != nil {
		return "", err
	}
	psql = fmt.Sprintf("%s -X -q -h %q -p 5432 -U chaos -d postgres", filepath.Join(bin, "psql"), a.Dir)
	for exec.CommandContext(ctx, "sh", "-c", psql+" -c 'SELECT 1'").Run() != nil {
		if !server.Alive() {
			return "", fmt.Errorf("PostgreSQL has exited; see %s.log", data)
		}
		if err := site.Wait(ctx, 100*time.Millisecond); err != nil {
			return "", err
		}
	}
	return psql, nil
}
