package cli_test

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // as in main

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/cli"
	"github.com/belfry-cron/belfry/internal/worker/executor/drivers"
	"github.com/belfry-cron/belfry/internal/worker/tracing"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){
		"belfry": func() {
			os.Exit(cli.Main(os.Args[1:], os.Stdout, os.Stderr, &cli.Linked{Drivers: drivers.All(), OpenTracer: tracing.Open}))
		},
	})
}

// TestScript runs the scripts under testdata/script with the real binary. Each
// script has its own folder and its own address for a broker.
func TestScript(t *testing.T) {
	files, err := filepath.Glob("testdata/script/*.txtar")
	require.NoError(t, err)
	if testing.Short() {
		files = nil
		for _, name := range []string{"help", "init", "usage", "clusters", "health"} {
			files = append(files, "testdata/script/"+name+".txtar")
		}
	}
	testscript.Run(t, testscript.Params{
		Files:         files,
		UpdateScripts: os.Getenv("UPDATE_SCRIPTS") != "",
		Setup: func(env *testscript.Env) error {
			addr := site.FreeAddress(t)
			env.Setenv("BELFRY_LISTEN", addr)
			env.Setenv("BELFRY_BROKERS", addr)
			metrics := site.FreeAddress(t)
			env.Setenv("METRICS", metrics)
			server := site.FreeAddress(t)
			env.Setenv("SERVER", server)
			env.Setenv("TZ", "UTC")
			env.Setenv("GOGC", "400")                              // a fifth of a short command is garbage collection
			env.Setenv("HOME", filepath.Join(env.WorkDir, "home")) // up stores its secret there
			return nil
		},
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){
			"await":     await,
			"until-not": untilNot,
			"obey":      obey,
			"follow":    follow,
			"kafka":     serveKafka,
			"drop":      dropTopics,
			"expire":    expireRecords,
			"mirror":    mirror,
			"capture":   capture,
			"get":       get,
			"status":    status,
			"registry":  serveImage,
			"service":   serveCalls,
			"zones":     writeZones,
		},
	})
}

// writeZones writes time zone data:
//
//	zones DIR VERSION NAME=OFFSET...
func writeZones(ts *testscript.TestScript, _ bool, args []string) {
	offsets := map[string]time.Duration{}
	for _, zone := range args[2:] {
		name, text, _ := strings.Cut(zone, "=")
		offset, err := time.ParseDuration(text)
		ts.Check(err)
		offsets[name] = offset
	}
	ts.Check(site.WriteZones(ts.MkAbs(args[0]), args[1], offsets))
}

// awaitLimit is how long await tries. It is much longer than necessary on an
// idle machine, because machines that run tests are busy.
const awaitLimit = time.Minute

// await repeats a command until it succeeds and its standard output matches:
//
//	await COMMAND ARG... -- REGEXP
func await(ts *testscript.TestScript, neg bool, args []string) {
	split := slices.Index(args, "--")
	if neg || split < 1 || split != len(args)-2 {
		ts.Fatalf("usage: await COMMAND ARG... -- REGEXP")
	}
	until(ts, args[split+1], func() (string, error) {
		err := ts.Exec(args[0], args[1:split]...)
		return ts.ReadFile("stdout"), err
	})
}

// untilNot repeats a command until it fails:
//
//	until-not COMMAND ARG...
func untilNot(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: until-not COMMAND ARG...")
	}
	until(ts, "failed", func() (string, error) {
		failed := ts.Exec(args[0], args[1:]...) != nil
		return map[bool]string{true: "failed"}[failed], nil
	})
}

// capture runs a command once and stores the first group of the match in its
// standard output:
//
//	capture VARIABLE COMMAND ARG... -- REGEXP
func capture(ts *testscript.TestScript, neg bool, args []string) {
	split := slices.Index(args, "--")
	if neg || split < 2 || split != len(args)-2 {
		ts.Fatalf("usage: capture VARIABLE COMMAND ARG... -- REGEXP")
	}
	ts.Check(ts.Exec(args[1], args[2:split]...))
	found := regexp.MustCompile("(?m)" + args[split+1]).FindStringSubmatch(ts.ReadFile("stdout"))
	if len(found) < 2 {
		ts.Fatalf("no match for %s in:\n%s", args[split+1], ts.ReadFile("stdout"))
	}
	ts.Setenv(args[0], found[1])
}

// obey waits until explain advises a command, and runs that as it is printed:
//
//	obey COMMAND ARG-OF-EXPLAIN...
func obey(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: obey COMMAND ARG-OF-EXPLAIN...")
	}
	advice := `"belfry (` + args[0] + ` [^"]*)"`
	await(ts, false, slices.Concat([]string{"belfry", "explain"}, args[1:], []string{"--", advice}))
	ts.Check(ts.Exec("belfry", strings.Fields(regexp.MustCompile(advice).FindStringSubmatch(ts.ReadFile("stdout"))[1])...))
}

// get requests a URL until it succeeds and the answer matches:
//
//	get URL REGEXP
func get(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: get URL REGEXP")
	}
	until(ts, args[1], func() (string, error) {
		answer, err := http.Get(args[0])
		if err != nil {
			return "", err
		}
		body, err := io.ReadAll(answer.Body)
		if answer.StatusCode != http.StatusOK {
			err = fmt.Errorf("status %s", answer.Status)
		}
		return string(body), errors.Join(err, answer.Body.Close())
	})
}

// serveImage starts a registry with one image, and sets REGISTRY, IMAGE and DIGEST:
//
//	registry NAME:TAG
func serveImage(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: registry NAME:TAG")
	}
	server := httptest.NewServer(registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, 0))))
	ts.Defer(server.Close)
	host := strings.TrimPrefix(server.URL, "http://")
	ref, err := name.ParseReference(host + "/" + args[0])
	ts.Check(err)
	img, err := random.Image(2<<20, 1)
	ts.Check(err)
	ts.Check(remote.Write(ref, img))
	digest, err := img.Digest()
	ts.Check(err)
	ts.Setenv("REGISTRY", host)
	ts.Setenv("IMAGE", ref.Name())
	ts.Setenv("DIGEST", digest.String())
}

// until repeats ask until the answer matches.
func until(ts *testscript.TestScript, pattern string, ask func() (string, error)) {
	want, err := regexp.Compile("(?m)" + pattern)
	ts.Check(err)
	limit := time.After(awaitLimit)
	// Each question starts a process, which takes time from the one that is waited for.
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, 400*time.Millisecond) {
		answer, err := ask()
		if err == nil && want.MatchString(answer) {
			return
		}
		select {
		case <-time.After(pause):
		case <-limit:
			ts.Fatalf("no match for %s within %s; the last answer (%v) was:\n%s", want, awaitLimit, err, answer)
		}
	}
}

// status runs a command that must end with the given exit code:
//
//	status CODE COMMAND ARG...
func status(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: status CODE COMMAND ARG...")
	}
	err := ts.Exec(args[1], args[2:]...)
	got := "0"
	if err != nil {
		got = strings.TrimPrefix(err.Error(), "exit status ")
	}
	if got != args[0] {
		ts.Fatalf("%s ended with %s, not with exit status %s", args[1], fmt.Sprint(got), args[0])
	}
}
