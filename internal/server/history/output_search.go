package history

import (
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

// contains reports whether a stream of the output contains text, ignoring case and
// control sequences. It also finds what a carriage return has overwritten.
func (t *Tail) contains(text string) bool {
	streams := map[string][]byte{}
	for i := range t.Chunks {
		chunk := &t.Chunks[i]
		streams[chunk.Stream] = append(streams[chunk.Stream], chunk.Data...)
	}
	for _, data := range streams {
		if strings.Contains(searchable(string(data)), searchable(text)) {
			return true
		}
	}
	return false
}

func searchable(text string) string {
	return folded(terminal.Plain(strings.ReplaceAll(text, "\r", "\n")))
}

// TextSearchLimits tells users what a search for RunSearch.Text leaves out.
func TextSearchLimits() string {
	return fmt.Sprintf("This search covers only the last %d KiB of each run's output, and leaves out successful runs that are not among the latest %d of their job. "+
		`To search whole logs, open a run or use "belfry runs --text".`, TailBytes>>10, tailRuns)
}
