// Command oncall prints how much work alerts caused for the people on call, by
// service and week. It reads the history of the alerts from Prometheus:
//
//	go run ./tools/oncall [-prometheus http://localhost:9090] [-for 4w] [-json]
//
// A service is the part of Belfry in the label component of an alert.
package main

import (
	"context"
	"encoding/json/jsontext"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/belfry-cron/belfry/internal/core/topic"
)

// day is the format of times.
const day = "2006-01-02 15:04"

func main() {
	prometheus := flag.String("prometheus", "http://localhost:9090", "where Prometheus answers")
	span := flag.String("for", "4w", "how far to look back: 4w, 10d, 36h; no further than Prometheus keeps")
	asJSON := flag.Bool("json", false, "print JSON, durations in milliseconds")
	flag.Parse()
	length, err := parseSpan(*span)
	if err != nil {
		fmt.Fprintln(os.Stderr, "oncall: -for:", err)
		os.Exit(2)
	}
	if err := run(*prometheus, length, *asJSON, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "oncall:", err)
		os.Exit(1)
	}
}

func run(prometheus string, length time.Duration, asJSON bool, out io.Writer) error {
	to := time.Now().UTC().Truncate(time.Second)
	from := to.Add(-length)
	watched, err := ask(context.Background(), prometheus, watchedQuery, from, to)
	if err != nil {
		return err
	}
	if len(watched) == 0 {
		return fmt.Errorf("%s has no data of Belfry or Kafka since %s UTC; name another with -prometheus, or raise -for", prometheus, from.Format(day))
	}
	all, err := ask(context.Background(), prometheus, fmt.Sprintf(alertsQuery, step), from, to)
	if err != nil {
		return err
	}
	report := figures(episodes(all, to), watched[0].times, to)
	if !asJSON {
		return write(out, &report)
	}
	text, err := topic.Marshal(report)
	if err != nil {
		return err
	}
	v := jsontext.Value(text)
	if err := v.Indent(); err != nil {
		return err
	}
	_, err = fmt.Fprintln(out, string(v))
	return err
}

// write prints tables of services, weeks and alerts.
func write(out io.Writer, r *Report) error {
	period := fmt.Sprintf("%s of data from %s to %s UTC", r.Watched, r.From.Format(day), r.To.Format(day))
	if len(r.Services) == 0 {
		_, err := fmt.Fprintf(out, "No alert fired in %s.\n", period)
		return err
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	row := func(cells ...any) {
		words := make([]string, 0, len(cells))
		for _, c := range cells {
			words = append(words, fmt.Sprint(c))
		}
		_, _ = fmt.Fprintln(w, strings.Join(words, "\t")) // Flush returns the error
	}
	row(period)
	row()
	row("SERVICE", "ALERTS", "PAGES", "NOISY", "TO DETECT", "TO RESOLVE", "BETWEEN PAGES")
	for _, s := range r.Services {
		row(s.Name, s.Alerts, s.Pages, s.Noisy, s.Detect.Round(time.Second), orDash(s.Resolve), orDash(s.Between))
	}
	row()
	row("SERVICE", "WEEK FROM", "ALERTS", "SEV1", "SEV2", "SEV3")
	for _, s := range r.Services {
		for _, week := range s.Weeks {
			row(s.Name, week.From.Format(time.DateOnly), week.Alerts, week.Severities["sev1"], week.Severities["sev2"], week.Severities["sev3"])
		}
	}
	row()
	row("SERVICE", "ALERT", "TIMES", "NOISY", "TO RESOLVE")
	for _, s := range r.Services {
		for _, a := range s.Top {
			row(s.Name, a.Name, a.Times, a.Noisy, orDash(a.Resolve))
		}
	}
	return w.Flush()
}

func orDash(d time.Duration) string {
	if d == 0 {
		return "-"
	}
	return d.Round(time.Second).String()
}
