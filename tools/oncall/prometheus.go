package main

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// step is the time between two samples. Each sample covers the time since the
	// one before, so that short alerts are seen, too.
	step = 15 * time.Second
	// mostSamples is the maximum number of samples per request and series.
	// Prometheus refuses more than 11,000.
	mostSamples = 10_000

	// alertsQuery takes the step. watchedQuery has one series, with a sample whenever
	// Prometheus had targets, whether they answered or not.
	alertsQuery  = `max_over_time(ALERTS{notify!="none"}[%s])`
	watchedQuery = `count(up{job=~"belfry-.*|kafka|prometheus"})`
)

// series contains the times at which an alert was in a state, one per step.
type series struct {
	labels map[string]string
	times  []time.Time
}

// ask returns the series of a query for a period.
func ask(ctx context.Context, prometheus, expr string, from, to time.Time) ([]series, error) {
	all := map[string]*series{}
	for ; from.Before(to); from = from.Add(mostSamples * step) {
		until := from.Add((mostSamples - 1) * step)
		if until.After(to) {
			until = to
		}
		if err := askPart(ctx, prometheus, expr, from, until, all); err != nil {
			return nil, fmt.Errorf("asking %s for its alerts: %w", prometheus, err)
		}
	}
	found := make([]series, 0, len(all))
	for _, key := range slices.Sorted(maps.Keys(all)) {
		found = append(found, *all[key])
	}
	return found, nil
}

func askPart(ctx context.Context, prometheus, expr string, from, to time.Time, into map[string]*series) error {
	query := url.Values{
		"query": {expr}, "step": {step.String()},
		"start": {from.Format(time.RFC3339)}, "end": {to.Format(time.RFC3339)},
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(prometheus, "/")+"/api/v1/query_range?"+query.Encode(), nil)
	if err != nil {
		return err
	}
	response, err := new(http.Client).Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	var answer struct {
		Status string `json:"status"`
		Error  string `json:"error"`
		Data   struct {
			Result []struct {
				Metric map[string]string `json:"metric"`
				Values [][2]any          `json:"values"`
			} `json:"result"`
		} `json:"data"`
	}
	if err := json.UnmarshalRead(response.Body, &answer); err != nil {
		return fmt.Errorf("%s: %w", response.Status, err)
	}
	if answer.Status != "success" {
		return fmt.Errorf("%s: %s", response.Status, answer.Error)
	}
	for _, r := range answer.Data.Result {
		key := fmt.Sprint(r.Metric) // maps are printed in the order of their keys
		if into[key] == nil {
			into[key] = &series{labels: r.Metric}
		}
		for _, v := range r.Values {
			seconds, ok := v[0].(float64)
			if !ok {
				return fmt.Errorf("%v is no time", v[0])
			}
			into[key].times = append(into[key].times, time.UnixMilli(int64(seconds*1000)).UTC())
		}
	}
	return nil
}

// episodes combines consecutive samples of a firing alert, and finds the time
// since when each alert was pending. An alert that is firing at the end is
// open.
func episodes(all []series, end time.Time) []episode {
	pending := map[string][]time.Time{}
	for _, s := range all {
		if s.labels["alertstate"] == "pending" {
			pending[identity(s.labels)] = s.times
		}
	}
	var found []episode
	for _, s := range all {
		if s.labels["alertstate"] != "firing" {
			continue
		}
		for _, span := range spans(s.times) {
			e := episode{
				alert: s.labels["alertname"], service: s.labels["component"], severity: s.labels["severity"], page: s.labels["notify"] == "page",
				seen: span[0], fired: span[0], ended: span[1], open: end.Sub(span[1]) <= step,
			}
			for _, waited := range spans(pending[identity(s.labels)]) {
				if gap := e.fired.Sub(waited[1]); gap >= 0 && gap <= 2*step {
					e.seen = waited[0]
				}
			}
			found = append(found, e)
		}
	}
	return found
}

// identity returns the same text for a pending alert and the firing alert that
// it becomes.
func identity(labels map[string]string) string {
	rest := maps.Clone(labels)
	delete(rest, "alertstate")
	return fmt.Sprint(rest)
}

// spans combines times that are at most two steps apart. It returns the first
// and the last time of each group.
func spans(times []time.Time) (all [][2]time.Time) {
	for _, at := range times {
		if n := len(all); n > 0 && at.Sub(all[n-1][1]) <= 2*step {
			all[n-1][1] = at
			continue
		}
		all = append(all, [2]time.Time{at, at})
	}
	return all
}

// parseSpan reads a number of weeks or days, or a duration: 4w, 10d, 36h.
func parseSpan(text string) (time.Duration, error) {
	for unit, length := range map[string]time.Duration{"w": 7 * 24 * time.Hour, "d": 24 * time.Hour} {
		if number, ok := strings.CutSuffix(text, unit); ok {
			n, err := strconv.Atoi(number)
			if err != nil || n <= 0 || n > 520 {
				return 0, fmt.Errorf("%q is no span such as 4w, 10d or 36h", text)
			}
			return time.Duration(n) * length, nil
		}
	}
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 {
		return 0, fmt.Errorf("%q is no span such as 4w, 10d or 36h", text)
	}
	return d, nil
}
