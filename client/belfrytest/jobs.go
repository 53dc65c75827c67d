package belfrytest

import (
	"cmp"
	"encoding/json/v2"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/client"
)

const (
	maxName        = 200
	maxPauseReason = 500
)

type object = map[string]any

// storedJob is a job of the fake. It belongs to the fake's lock.
type storedJob struct {
	Job

	definition client.Job
	// pause is nil unless a request has paused the job.
	pause *pause
	// holds has the names of its holds. waiting starts the runs that were requested meanwhile.
	holds   []string
	waiting []func()
}

type pause struct {
	Reason string `json:"reason"`
}

func (j *storedJob) isPaused() bool { return j.pause != nil || j.definition.Other["paused"] == true }

// define returns the definition of a job that was given to New. A command stands for its action.
func (j Job) define(name string) client.Job {
	other := object{"command": []any{"true"}}
	if j.Timers {
		other["timers"] = object{}
	}
	params := object{}
	for param, value := range j.Params {
		params[param] = object{"default": value}
	}
	if len(params) > 0 {
		other["params"] = params
	}
	return withDefaults(client.Job{Name: name, Retries: j.Retries, Other: other})
}

// redefine replaces the definition of j. Its action and its pause stay.
func (j *storedJob) redefine(definition client.Job) {
	j.definition = withDefaults(definition)
	j.Retries = definition.Retries
	j.Timers = definition.Other["timers"] != nil
	j.Params = map[string]string{}
	params, _ := definition.Other["params"].(object)
	for name, declared := range params {
		fields, _ := declared.(object)
		j.Params[name], _ = fields["default"].(string)
	}
}

// withDefaults fills in what a server does.
func withDefaults(j client.Job) client.Job {
	other := object{
		"overlap":       "allow",
		"on_lost":       "fail",
		"catch_up":      object{"policy": "last", "window_ms": 3_600_000},
		"retry_backoff": object{"initial_ms": 10_000, "factor": 2, "max_ms": 3_600_000, "jitter": 0.2},
	}
	if j.Retries > 0 {
		other["on_lost"] = "retry"
	}
	maps.Copy(other, j.Other)
	j.Other = other
	j.Cluster = cmp.Or(j.Cluster, "cluster-a")
	j.Timezone = cmp.Or(j.Timezone, "UTC")
	return j
}

func (f *Fake) putJob(r *http.Request) (any, *client.Error) {
	var definition client.Job
	err := json.UnmarshalRead(r.Body, &definition)
	if err != nil {
		return nil, refuse(http.StatusUnprocessableEntity, "%v", err)
	}
	problem := problemOf(definition)
	if problem != "" {
		return nil, refuse(http.StatusUnprocessableEntity, "%s", problem)
	}
	if f.jobs[definition.Name] == nil {
		f.jobs[definition.Name] = &storedJob{}
	}
	f.jobs[definition.Name].redefine(definition)
	return object{}, nil
}

// problemOf returns the first mistake in a definition, or "".
func problemOf(j client.Job) string {
	name := regexp.MustCompile(`^\w[\w.-]*(/\w[\w.-]*)*$`)
	otherAction := slices.ContainsFunc([]string{"command", "kafka", "kubernetes", "image"}, func(field string) bool { return j.Other[field] != nil })
	_, errZone := time.LoadLocation(j.Timezone)
	switch {
	case !name.MatchString(j.Name), len(j.Name) > maxName:
		return "name: is not a valid job name"
	case !hasScheduleFields(j):
		return "schedule: has the wrong number of fields"
	case errZone != nil:
		return "timezone: is unknown"
	case j.HTTP == nil && !otherAction:
		return "command: is missing"
	case j.HTTP != nil && !isHTTPURL(j.HTTP.URL):
		return "http.url: does not begin with http:// or https:// and a host"
	case j.Retries < 0, j.Jitter < 0, j.Timeout < 0:
		return "retries, jitter and timeout cannot be negative"
	}
	return ""
}

// hasScheduleFields reports whether each expression of the schedule is a macro or has the fields of cron.
func hasScheduleFields(j client.Job) bool {
	for expression := range strings.SplitSeq(j.Schedule, ";") {
		fields := strings.Fields(expression)
		withSeconds := len(fields) == 6 && j.Other["seconds"] == true
		valid := len(fields) == 0 || len(fields) == 5 || withSeconds || strings.HasPrefix(fields[0], "@")
		if !valid {
			return false
		}
	}
	return true
}

func isHTTPURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && slices.Contains([]string{"http", "https"}, u.Scheme) && u.Hostname() != ""
}

func (f *Fake) getJob(r *http.Request) (any, *client.Error) {
	name, refusal := f.jobOf(r, nil)
	if refusal != nil {
		return nil, refusal
	}
	j := f.jobs[name]
	return object{"definition": object{"job": j.definition}, "paused": j.isPaused(), "pause": j.pause}, nil
}

func (f *Fake) deleteJob(r *http.Request) (any, *client.Error) {
	name, refusal := f.jobOf(r, nil)
	if refusal != nil {
		return nil, refusal
	}
	delete(f.jobs, name)
	maps.DeleteFunc(f.timers, func(id timerID, t *timer) bool { return id.job == name && t.State == "pending" })
	return object{}, nil
}

func (f *Fake) pauseJob(r *http.Request) (any, *client.Error) {
	var requested pause
	name, refusal := f.jobOf(r, &requested)
	if refusal != nil {
		return nil, refusal
	}
	if len(requested.Reason) > maxPauseReason {
		return nil, refuse(http.StatusUnprocessableEntity, "reason: is longer than %d bytes", maxPauseReason)
	}
	f.jobs[name].pause = &requested
	return object{}, nil
}

func (f *Fake) resumeJob(r *http.Request) (any, *client.Error) {
	name, refusal := f.jobOf(r, nil)
	if refusal != nil {
		return nil, refusal
	}
	f.jobs[name].pause = nil
	f.fireDue(name)
	return object{}, nil
}

// fireDue fires the timers of a job that have waited for the end of a pause or a hold.
func (f *Fake) fireDue(name string) {
	for id, t := range f.timers {
		if id.job == name && f.isDue(t) {
			f.fire(t)
		}
	}
}
