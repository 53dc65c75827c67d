package view

import (
	"fmt"
	"html/template"
	"regexp"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Size formats a number of bytes.
func Size(n int64) string {
	switch {
	case n < 1<<10:
		return fmt.Sprintf("%d B", n)
	case n < 1<<20:
		return fmt.Sprintf("%.1f KiB", float64(n)/(1<<10))
	case n < 1<<30:
		return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
	}
	return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
}

// Counted returns a number with its noun, such as "1 job" or "12 jobs".
func Counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	if stem, ok := strings.CutSuffix(noun, "y"); ok && !strings.HasSuffix(noun, "ay") {
		noun = stem + "ie"
	}
	return fmt.Sprintf("%s %ss", Grouped(n), noun)
}

// Grouped writes a number with thin spaces between groups of three digits.
func Grouped(n int) string {
	digits := fmt.Sprint(n)
	if n < 10_000 {
		return digits
	}
	var b strings.Builder
	for i, d := range digits {
		if i > 0 && (len(digits)-i)%3 == 0 {
			b.WriteRune('\u2009')
		}
		b.WriteRune(d)
	}
	return b.String()
}

// Capped writes a count that stops at limit, such as "10,000+".
func Capped(n, limit int) string {
	if n >= limit {
		return Grouped(n) + "+"
	}
	return Grouped(n)
}

// Capital returns a text that begins with a capital.
func Capital(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + text[1:]
}

// Lateness says how late a run started.
func Lateness(d time.Duration) string { return explain.LatenessText(d, Lasting) }

// TriggerWords names a trigger. It returns "" for the schedule.
func TriggerWords(t run.Trigger) string {
	switch t {
	case run.TriggerSchedule:
		return ""
	case run.TriggerCatchUp:
		return "catch-up"
	case run.TriggerManual:
		return "manual"
	case run.TriggerRequeue:
		return "requeued"
	case run.TriggerReplay:
		return "replayed"
	case run.TriggerBackfill:
		return "backfill"
	}
	return string(t)
}

// ShortID returns the part of a run's ID that pages show. Its 12 hexadecimal digits
// are enough to tell millions of runs apart.
func ShortID(id run.ID) string { return string(id[:min(len(id), 13)]) }

// LinkURLs escapes a text, and links the http and https addresses in it, such as that of a runbook.
// An address does not include the punctuation that ends its sentence.
func LinkURLs(text string) template.HTML {
	var b strings.Builder
	done := 0
	for _, found := range regexp.MustCompile(`\bhttps?://[^\s<>"]*[^\s<>".,;:!?')\]]`).FindAllStringIndex(text, -1) {
		before, address := text[done:found[0]], text[found[0]:found[1]]
		fmt.Fprintf(&b, `%s<a href="%[2]s" rel="noreferrer">%[2]s</a>`, template.HTMLEscapeString(before), template.HTMLEscapeString(address))
		done = found[1]
	}
	return template.HTML(b.String() + template.HTMLEscapeString(text[done:]))
}
