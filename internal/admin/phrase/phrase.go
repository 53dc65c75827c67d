package phrase

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Pairs returns parameters or labels as "a=1, b=2", sorted by name. It quotes values that are
// empty or would blur where they end.
func Pairs(values map[string]string) string {
	pairs := make([]string, 0, len(values))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := values[name]
		if quoted := strconv.Quote(value); value == "" || strings.ContainsAny(quoted, ` ,\`) {
			value = quoted
		}
		pairs = append(pairs, name+"="+value)
	}
	return strings.Join(pairs, ", ")
}

// AtLeast returns what to write before a count that stops at limit: "at least ", or "" if it is exact.
func AtLeast(n, limit int) string {
	if n >= limit {
		return "at least "
	}
	return ""
}

// Count returns a number with its noun, as in "1 job" or "2 jobs". The plural of the noun must end in a plain s.
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// IsOrAre returns the verb for a sentence about n things: "is" for one, and otherwise "are".
func IsOrAre(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}

// MaxNamed is how many members, and how many jobs, such an error names.
const MaxNamed = 20

// SomeOf lists names for a warning, sorted and each once. After the first MaxNamed, it only counts the others.
func SomeOf(names []string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > MaxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:MaxNamed], ", "), len(names)-MaxNamed)
	}
	return strings.Join(names, ", ")
}
