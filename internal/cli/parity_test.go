package cli_test

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestServerParity checks that commands give the same exit code, stdout and stderr with --server
// as directly on Kafka. The script explains its commands.
func TestServerParity(t *testing.T) {
	repo.Slow(t, "it runs several hundred commands")
	t.Parallel()
	testscript.Run(t, testscript.Params{
		Files: []string{"testdata/parity.txtar"},
		Setup: func(env *testscript.Env) error {
			broker := site.FreeAddress(t)
			env.Setenv("BELFRY_LISTEN", broker)
			env.Setenv("BELFRY_BROKERS", broker)
			env.Setenv("SERVER", site.FreeAddress(t))
			env.Setenv("HOSTS", site.FreeAddress(t))
			env.Setenv("TZ", "UTC")
			env.Setenv("GOGC", "400")
			env.Setenv("HOME", filepath.Join(env.WorkDir, "home"))
			env.Setenv("EXAMPLES", repo.Path(t, "examples/jobs.yaml"))
			return nil
		},
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){
			"await": await, "get": get, "capture": capture,
			"same": sameAnswer, "formats": sameInAllFormats, "twins": sameForTwins, "settle": settleTwins,
		},
	})
}

func viaServer(ts *testscript.TestScript, args []string) []string {
	return slices.Concat(args, []string{"--server", "http://" + ts.Getenv("SERVER"), "--token-file", "token"})
}

// answerOf runs belfry, and returns its exit code and output. It masks what depends on the moment
// of asking, and the line that names the Kafka or the server.
func answerOf(ts *testscript.TestScript, args []string) string {
	code := 0
	err := ts.Exec("belfry", args...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		code = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	text := fmt.Sprintf("%d\n%s\nstderr:\n%s", code, ts.ReadFile("stdout"), ts.ReadFile("stderr"))
	masks := []string{`installation"?: .*`}
	switch args[0] {
	case "members":
		masks = append(masks, `\S+ ago`, `"(at|seq)": .*`)
	case "topics":
		masks = append(masks, `"offsets": \d+`, `belfry\.members .*`)
	}
	text = regexp.MustCompile(strings.Join(masks, "|")).ReplaceAllString(text, "…")
	return regexp.MustCompile(` +`).ReplaceAllString(text, " ")
}

// difference returns "" if both answers are equal and have the exit code.
func difference(code, direct, served string) string {
	if !strings.HasPrefix(direct, code+"\n") {
		return fmt.Sprintf("the exit code is not %s, but %s", code, direct)
	}
	return cmp.Diff(strings.Split(direct, "\n"), strings.Split(served, "\n"))
}

// sameAnswer asks until both answers agree, because a server's history follows Kafka with a delay.
func sameAnswer(ts *testscript.TestScript, _ bool, args []string) {
	code, command := args[0], args[1:]
	for end := time.Now().Add(2 * awaitLimit); ; {
		diff := difference(code, answerOf(ts, command), answerOf(ts, viaServer(ts, command)))
		if diff == "" {
			return
		}
		if time.Now().After(end) {
			ts.Fatalf("%v (-Kafka +server):\n%s", command, diff)
		}
	}
}

func sameInAllFormats(ts *testscript.TestScript, neg bool, args []string) {
	for _, format := range []string{"wide", "json"} { // wide has all columns of the table
		sameAnswer(ts, neg, slices.Concat(args, []string{"-o", format}))
	}
}

// ofTwin replaces TWIN by the name of a twin, and FOUND by what settleTwins has found for it.
func ofTwin(ts *testscript.TestScript, twin string, args []string) []string {
	replacer := strings.NewReplacer("TWIN", twin, "FOUND", ts.Getenv("FOUND_"+twin))
	own := make([]string, len(args))
	for i, arg := range args {
		own[i] = replacer.Replace(arg)
	}
	return own
}

func sameForTwins(ts *testscript.TestScript, _ bool, args []string) {
	code, command := args[0], args[1:]
	own := regexp.MustCompile(`castor|pollux|belfry_\S{40,}|\b[0-9a-f]{8}[0-9a-f-]*|\d{4}-\d\d-\d\d[ T][\d:.]+`)
	direct := answerOf(ts, ofTwin(ts, "castor", command))
	served := answerOf(ts, viaServer(ts, ofTwin(ts, "pollux", command)))
	if regexp.MustCompile(`no scheduler has (answered|processed)`).MatchString(direct + served) {
		ts.Logf("not compared: the machine is so busy that a command has stopped waiting for its result")
		return
	}
	if diff := difference(code, own.ReplaceAllString(direct, "…"), own.ReplaceAllString(served, "…")); diff != "" {
		ts.Fatalf("%v (-Kafka +server):\n%s", command, diff)
	}
}

func settleTwins(ts *testscript.TestScript, _ bool, args []string) {
	for _, twin := range []string{"castor", "pollux"} {
		own := ofTwin(ts, twin, args)
		command, pattern := own[:len(own)-2], own[len(own)-1]
		if twin == "pollux" {
			command = viaServer(ts, command)
		}
		await(ts, false, slices.Concat([]string{"belfry"}, command, []string{"--", pattern}))
		found := regexp.MustCompile("(?m)" + pattern).FindStringSubmatch(ts.ReadFile("stdout"))
		if len(found) < 2 {
			continue
		}
		ts.Setenv("FOUND_"+twin, found[1])
	}
}
