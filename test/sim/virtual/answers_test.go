//go:build synctests

package virtual

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kversion"
)

var (
	firstSeed = flag.Uint64("first", 1, "the first seed of TestEveryAnswer")
	seedCount = flag.Uint64("seeds", 1, "the number of its seeds")
	onlyRows  = flag.String("rows", "", "only the rows that match this expression, such as EndTxn-after or deposed")
	alone     = flag.Bool("alone", false, "give each row a world of its own")
	printLogs = flag.Bool("logs", false, "print the logs of the processes, the users' requests and the wrong answers, also if a world passes")
)

// version is a version of Kafka.
type version string

const (
	// kafka3 is the last version in which all transactions of a producer have the same epoch.
	kafka3 version = "3.9"
	kafka4 version = "4"
)

func (v version) requests() *kversion.Versions {
	if v == kafka3 {
		return kversion.V3_9_0()
	}
	return kversion.Stable()
}

// TestEveryAnswer holds Belfry to its promises under every row of the table and every scene.
func TestEveryAnswer(t *testing.T) {
	// The goroutines of a world mostly wake each other. On two cores that costs twice the time.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	chosen, err := regexp.Compile(*onlyRows)
	require.NoError(t, err)
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		hands := slices.Concat(dealHands(seed, kafka3, chosen), dealHands(seed, kafka4, chosen))
		require.NotEmpty(t, hands, "no row matches -rows")
		for _, h := range hands {
			name := fmt.Sprintf("seed=%d/kafka=%s/%s", seed, h.version, h.name)
			t.Run(name, func(t *testing.T) {
				var logs bytes.Buffer
				t.Cleanup(func() {
					if t.Failed() {
						t.Logf("logs:\n%s", &logs) // a rare order of goroutines may not come again
						t.Logf("rows: %v\nto repeat: %s", h.rows, repeatCommand(seed, name))
					}
				})
				synctest.Test(t, func(t *testing.T) { runTrial(t, h, newLog(&logs)) })
			})
		}
	}
}

// repeatCommand returns the command that runs a world again. The seed fixes its rows, leaders and
// restarts, but not the order of goroutines, so a failure may need several tries.
func repeatCommand(seed uint64, name string) string {
	return fmt.Sprintf("go test -tags synctests ./test/sim/virtual -count=3 -run 'TestEveryAnswer/%s$' -first=%d -rows='%s' -alone=%t",
		name, seed, *onlyRows, *alone)
}

// newLog returns the logger of a world. It writes to kept, or with -logs to standard output.
func newLog(kept io.Writer) *slog.Logger {
	if *printLogs {
		return slog.New(slog.NewTextHandler(os.Stdout, nil))
	}
	return slog.New(slog.NewTextHandler(kept, nil))
}

// hand contains the faults of one world.
type hand struct {
	name    string
	seed    uint64
	version version
	rows    []row
	scenes  []scene
}

// rowWorlds is the number of worlds that share the rows. A world for each row would take hours.
const rowWorlds = 4

// dealHands shuffles the chosen rows and scenes, and deals them to worlds.
func dealHands(seed uint64, v version, chosen *regexp.Regexp) (hands []hand) {
	dice := rand.New(rand.NewPCG(seed, 2))
	add := func(name string, rows []row, scenes []scene) {
		if len(rows)+len(scenes) > 0 {
			hands = append(hands, hand{name: name, seed: dice.Uint64(), version: v, rows: rows, scenes: scenes})
		}
	}

	var rows []row
	for _, k := range table() {
		rows = append(rows, shuffled(dice, k.rows(v))...)
	}
	rows = slices.DeleteFunc(rows, func(r row) bool { return !chosen.MatchString(r.String()) })
	lists := scenes()
	for i := range lists {
		lists[i] = slices.DeleteFunc(shuffled(dice, lists[i]), func(s scene) bool { return !chosen.MatchString(s.name) })
	}

	if *alone {
		for _, r := range rows {
			add(r.String(), []row{r}, nil)
		}
		for _, s := range slices.Concat(lists...) {
			add(s.name, nil, []scene{s})
		}
		return hands
	}
	var dealt [rowWorlds][]row
	for i, r := range rows {
		dealt[i%rowWorlds] = append(dealt[i%rowWorlds], r)
	}
	for i, rows := range dealt {
		add(fmt.Sprint("rows-", i+1), rows, nil)
	}
	for i, list := range lists {
		add(fmt.Sprint("scenes-", i+1), nil, list)
	}
	return hands
}

func shuffled[T any](dice *rand.Rand, all []T) []T {
	dice.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}
