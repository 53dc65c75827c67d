package notify

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// The headers of a request to a webhook. The signature is "t=SECONDS,v1=HEX":
// the HMAC-SHA256 of the seconds, a dot and the body.
const (
	SignatureHeader = "Belfry-Signature"
	NoticesHeader   = "Belfry-Notices" // the IDs of the notices, separated by commas
)

// origin is the installation that sends notices: the prefix of its topics, and the URL
// of its web interface, which may be empty.
type origin struct{ prefix, url string }

// link returns the URL of a notice's run, or of its job if it is about no single run, and
// a text for the link. The URL is empty if the origin has none.
func (o origin) link(n *run.Notice) (href, text string) {
	switch {
	case o.url == "":
		return "", ""
	case n.AboutHost():
		return o.url + "/members", "View schedulers and workers"
	case n.Run != "":
		return o.url + "/runs/" + url.PathEscape(string(n.Run)), "Open the run"
	case n.When == run.WhenTest:
		return o.url + "/notices", "Open Belfry"
	}
	return o.url + "/jobs/" + (&url.URL{Path: n.Job}).EscapedPath(), "Open the job"
}

// request is a POST request.
type request struct {
	header http.Header
	body   []byte
}

// requests returns the requests that deliver the notices, which must fit into
// one message. It is not for KindEmail.
func (t *Target) requests(notices []run.Notice, from origin, now time.Time) ([]request, error) {
	switch t.Kind {
	case KindSlack:
		return t.slack(notices, from)
	case KindPagerDuty:
		return t.pagerDuty(notices, from)
	case KindWebhook, KindEmail:
	}
	return t.webhook(notices, from, now)
}

// batchSize returns the maximum number of notices in a message to the target, other than a summary.
func (t *Target) batchSize() int {
	if t.Kind == KindPagerDuty || t.custom.single {
		return 1
	}
	return maxBatch
}

// webhook returns the request for a target of KindWebhook, with its custom body or else the standard one. The request
// is signed if the target has a secret.
func (t *Target) webhook(notices []run.Notice, from origin, now time.Time) ([]request, error) {
	content := standardBody
	if t.custom.body != nil {
		content = t.custom.content
	}
	body, err := topic.Marshal(content(notices, from))
	if err != nil {
		return nil, err
	}
	var ids []string
	for i := range min(len(notices), maxBatch) {
		ids = append(ids, notices[i].ID)
	}
	header := http.Header{NoticesHeader: {strings.Join(ids, ",")}}
	maps.Copy(header, t.custom.header)
	if len(t.Secret) > 0 {
		header.Set(SignatureHeader, Sign(t.Secret, now, body))
	}
	return []request{{header, body}}, nil
}

// standardBody returns the body for a webhook that has none of its own.
func standardBody(notices []run.Notice, from origin) any {
	type webhookNotice struct {
		run.Notice
		Text string `json:"text"`
		URL  string `json:"url,omitempty"`
	}
	all := make([]webhookNotice, len(notices))
	for i, n := range notices {
		n.To, n.Resolve, n.V = nil, nil, topic.Version
		n.Description = terminal.Plain(n.Description)
		if n.Outcome != nil {
			plain := *n.Outcome
			plain.Tail, plain.StderrLine = n.Outcome.PlainTail(), run.LastLine(n.Outcome.StderrLine)
			n.Outcome = &plain
		}
		href, _ := from.link(&n)
		all[i] = webhookNotice{n, plainWords(&n), href}
	}
	return map[string]any{"belfry": from.prefix, "notices": all}
}

// Sign returns the signature of a body.
func Sign(secret []byte, at time.Time, body []byte) string {
	seconds := strconv.FormatInt(at.Unix(), 10)
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte(seconds + "."))
	mac.Write(body)
	return "t=" + seconds + ",v1=" + hex.EncodeToString(mac.Sum(nil))
}

// plainWords returns the notice as a sentence without control characters, which a reason or
// a start failure may contain.
func plainWords(n *run.Notice) string { return terminal.Plain(run.NoticeWords(n)) }

// outputOf returns the end of an attempt's output as plain text, with the line that names the cause moved to the end. A
// chat shows only the last lines, and the cause may not be among them, because stdout and stderr are not read in the
// order in which they were written. If that line begins a stack trace, it is copied instead of moved.
func outputOf(o *run.Outcome) string {
	if o == nil {
		return ""
	}
	lines := strings.Split(strings.TrimRight(o.PlainTail(), " \t\n"), "\n")
	last := o.Cause()
	for i, line := range slices.Backward(lines) {
		if run.LastLine(line) != last {
			continue
		}
		last = line
		headsStackTrace := i+1 < len(lines) && strings.TrimLeft(lines[i+1], " \t") != lines[i+1]
		if !headsStackTrace {
			lines = slices.Delete(lines, i, i+1)
		}
		break
	}
	text := strings.Trim(strings.Join(lines, "\n")+"\n"+last, "\n")
	if text != "" && o.OutputBytes > run.TailBytes {
		return omitted + text
	}
	return text
}

// omitted is the first line of an excerpt that lacks the beginning of the output.
const omitted = "[earlier output omitted]\n"

// excerpt returns the one line of output that a message with several notices has room for.
func excerpt(n *run.Notice) string {
	if n.When == job.WhenOutput && n.Outcome != nil {
		return cmp.Or(n.Outcome.Cause(), run.LastLine(n.Outcome.Tail))
	}
	return n.Outcome.Cause()
}

// maxSlackOutput is the maximum size of the output in a message, in bytes.
const maxSlackOutput = 1000

// slack returns the request for a target of KindSlack, with links and mentions in the text escaped. Output only appears
// in code blocks, where chats interpret no markup. A single notice shows the end of its output, and several show one
// line each.
func (t *Target) slack(notices []run.Notice, from origin) ([]request, error) {
	escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "```", "'''")
	var b strings.Builder
	if isSummary(notices) {
		b.WriteString(escape.Replace(summary(notices, from)))
		notices = nil
	}
	for _, n := range notices {
		output := excerpt(&n)
		if len(notices) == 1 {
			output = tailOf(outputOf(n.Outcome), maxSlackOutput)
		}
		n.Outcome = n.Outcome.WithoutOutput()
		words := inert(escape.Replace(chatWords(&n))) // Mattermost finds a bare @channel
		fmt.Fprintf(&b, "%s *%s*: %s\n", emoji(&n), escape.Replace(n.Job), words)
		b.WriteString(inert(escape.Replace(chatAbout(&n))))
		if href, text := from.link(&n); href != "" {
			fmt.Fprintf(&b, "<%s|%s>\n", escape.Replace(href), text)
		}
		if output != "" { // Mattermost takes the rest of the fence's line as the language
			fmt.Fprintf(&b, "```\n%s\n```\n", escape.Replace(output))
		}
	}
	body, err := topic.Marshal(map[string]any{"text": strings.TrimSpace(b.String())})
	return []request{{nil, body}}, err
}

func emoji(n *run.Notice) string {
	switch {
	case n.When.Lasts():
		return "❗"
	case len(n.Missing) > 0:
		return "⚠️"
	case n.When == job.WhenOutput:
		return "📄"
	}
	return "✅"
}

// tailOf returns the whole lines at the end of a text that fit into most bytes. If not even
// the last one fits, it returns that line's beginning.
func tailOf(text string, most int) string {
	if len(text) <= most {
		return text
	}
	room := max(most-len(omitted), 0)
	if _, lines, ok := strings.Cut(text[len(text)-room:], "\n"); ok {
		return omitted + lines
	}
	return run.LastLine(text)
}

// maxSummary is the maximum length of a summary in PagerDuty, in characters.
const maxSummary = 1024

// pagerDuty returns the requests for a target of KindPagerDuty: one that resolves each incident that a notice closes,
// and one that triggers the notice's own incident. The ID of the incident is the dedup_key.
func (t *Target) pagerDuty(notices []run.Notice, from origin) ([]request, error) {
	var all []request
	for i := range notices {
		n := &notices[i]
		events := []map[string]any{}
		for _, incident := range n.Closes {
			events = append(events, map[string]any{"event_action": "resolve", "dedup_key": incident})
		}
		if n.When.Lasts() {
			trigger := map[string]any{
				"event_action": "trigger", "dedup_key": n.Incident, "client": "Belfry",
				"payload": map[string]any{
					"summary": truncate(n.Job+": "+plainWords(n), maxSummary), "source": from.prefix + n.Cluster,
					"severity": severity(n.When), "timestamp": n.At.UTC().Format(time.RFC3339),
					"component": n.Job, "group": n.Cluster, "class": string(n.When), "custom_details": details(n),
				},
			}
			if href, text := from.link(n); href != "" {
				trigger["links"] = []map[string]string{{"href": href, "text": text}}
			}
			events = append(events, trigger)
		}
		for _, event := range events {
			event["routing_key"] = string(t.Secret)
			body, err := topic.Marshal(event)
			if err != nil {
				return nil, err
			}
			all = append(all, request{nil, body})
		}
	}
	return all, nil
}

// details returns the custom_details of a notice for PagerDuty.
func details(n *run.Notice) map[string]any {
	d := map[string]any{"notice": n.ID, "job": n.Job}
	if n.Run != "" {
		d["run"], d["due"] = string(n.Run), n.Due.UTC().Format(time.RFC3339)
	}
	if n.Worker != "" {
		d["worker"] = n.Worker
	}
	if n.Description != "" {
		d["description"] = terminal.Plain(n.Description)
	}
	if output := outputOf(n.Outcome); output != "" {
		d["output"] = output
	}
	return d
}

// severity returns PagerDuty's severity for an occasion. It also decides which notice the subject of a mail names, and
// the order of the jobs in a summary.
func severity(when job.When) string {
	switch when {
	case job.WhenNoSuccess, job.WhenNotDone:
		return "critical"
	case job.WhenFailed, job.WhenFailing, job.WhenMissed, job.WhenStalled, run.WhenHostDown, run.WhenDiskFull:
		return "error"
	case job.WhenLate, job.WhenLong, job.WhenSkipped, run.WhenJoinFile:
		return "warning"
	case job.WhenRecovered, job.WhenSucceeded, job.WhenOutput:
	}
	return "info"
}

// truncate cuts text to at most so many characters, and marks the cut.
func truncate(text string, most int) string {
	if r := []rune(text); len(r) > most {
		return string(r[:most-1]) + "…"
	}
	return text
}
