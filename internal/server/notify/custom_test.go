package notify

import (
	"encoding/json/v2"
	"fmt"
	"net/http"
	"os"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

// at returns a part of a JSON value, or nil. It enters the first entry of each list.
func at(value any, keys ...string) any {
	for _, key := range keys {
		if list, _ := value.([]any); len(list) > 0 {
			value = list[0]
		}
		object, _ := value.(map[string]any)
		value = object[key]
	}
	return value
}

// shownBy returns the text that a service shows for a request, and false if it refuses that or reads markup in it.
func shownBy(service string, r received) (text string, ok bool) {
	var body any
	if json.Unmarshal([]byte(r.body), &body) != nil || r.header.Get("Content-Type") != "application/json" {
		return "", false
	}
	switch service {
	case "teams":
		card := at(body, "attachments", "content")
		text, _ = at(card, "body", "inlines", "text").(string)
		ok = len(r.body) <= 28<<10 && at(body, "type") == "message" && at(card, "type") == "AdaptiveCard" && at(card, "version") == "1.4" &&
			at(body, "attachments", "contentType") == "application/vnd.microsoft.card.adaptive" && at(card, "actions", "type") == "Action.OpenUrl"
	case "discord":
		text, _ = at(body, "content").(string)
		ok = utf8.RuneCountInString(text) <= 2000 && reflect.DeepEqual(at(body, "allowed_mentions", "parse"), []any{})
		fences := 2
		if strings.HasPrefix(text, "Summary of") { // it has no output
			fences = 0
		}
		ok = ok && strings.Count(text, "```") == fences
	case "telegram":
		text, _ = at(body, "text").(string)
		ok = len(utf16.Encode([]rune(text))) <= 4096 && at(body, "chat_id") == -1001234567890.0 && at(body, "parse_mode") == nil
	case "ntfy":
		text, _ = at(body, "message").(string)
		ok = len(text) <= 4096 && at(body, "topic") == "cron" && r.header.Get("Authorization") == "Bearer tk_hush"
	}
	return text, ok && text != ""
}

// recipe returns a target of the manual, with the address of a stand-in.
func recipe(t *testing.T, service, address string) Target {
	t.Helper()
	manual, err := os.ReadFile("../../../docs/jobs/notices.md")
	require.NoError(t, err)
	s, err := Load(writeSettings(t, map[string]string{
		"targets.yaml": strings.TrimPrefix(strings.Split(string(manual), "````")[1], "yaml"),
		"teams-url":    address, "discord-url": address, "telegram-url": address, "ntfy-url": address, "ntfy-token": "Bearer tk_hush\r\n",
	}))
	require.NoError(t, err)
	return s.Targets[service]
}

func TestRecipesOfTheManual(t *testing.T) {
	const cause = `"},{url} @everyone <@1> ` + "````" + ` the cause`
	for _, service := range []string{"teams", "discord", "telegram", "ntfy"} {
		for _, count := range []int{1, maxBatch, 500} {
			t.Run(fmt.Sprint(service, " ", count), func(t *testing.T) {
				var s *receiver
				s = newReceiver(t, func(w http.ResponseWriter, _ *http.Request) {
					if _, ok := shownBy(service, s.all()[len(s.all())-1]); !ok {
						w.WriteHeader(http.StatusBadRequest)
					}
				})
				o, settled := startOutbox(t, recipe(t, service, s.URL), fastTiming())
				items := make([]*item, count)
				for i := range items {
					items[i] = newItem(fmt.Sprint(i), settled)
					items[i].notice.Job = fmt.Sprint(strings.Repeat("j", 100), i)
					items[i].notice.Outcome.Tail = strings.Repeat("🔥\"@ü\n", 450) + cause
				}
				o.putBack(items)
				signal(o.wake)
				for range count {
					require.NoError(t, next(t, settled))
				}
				var shown strings.Builder
				for _, r := range s.all() {
					text, ok := shownBy(service, r)
					require.True(t, ok, r.body)
					shown.WriteString(text)
				}
				require.NotRegexp(t, `@\w`, shown.String())
				if count >= summaryFrom {
					require.Contains(t, shown.String(), "Summary of 500 notices: 500 failing.")
					return
				}
				for _, part := range []string{"exit code 2", "https://example.org/cron/runs/", `"},{url}`, "the cause"} {
					require.Equal(t, count, strings.Count(shown.String(), part), part)
				}
			})
		}
	}
}

func TestErrorsHideHeaders(t *testing.T) {
	s := newReceiver(t, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "who is tk_hush?", http.StatusUnauthorized)
	})
	service := newService(Options{Settings: localSettings(recipe(t, "ntfy", s.URL))}, fastTiming())
	require.EqualError(t, service.Test(t.Context(), "ntfy"), "target ntfy: answered 401 Unauthorized: who is ***?")
}

func TestMistakesInCustomRequests(t *testing.T) {
	for fields, want := range map[string]string{
		`kind: slack, body: {a: b}`:                        "only for the kind webhook",
		`kind: webhook, body: '{"a": "{text}"}'`:           "must be a mapping",
		`kind: webhook, body: {a: {text}}`:                 "needs quotes",
		`kind: webhook, body: {a: "{txt}"}`:                "there is no {txt}",
		`kind: webhook, body: {a: "{{ text }}"}`:           "there is no {{ text }}",
		`kind: webhook, body: {a: "{{.Text}}"}`:            "there is no {{.Text}}",
		`kind: webhook, headers: {Title: "{job} failed"}`:  "only in body",
		`kind: discord`:                                    "kind: webhook and a body",
		`kind: webhook, max_text: 500`:                     "which is missing",
		`kind: webhook, body: {a: b}, max_text: 0`:         "at least 100",
		`kind: webhook, headers: {a: "x\ny"}`:              "one line",
		`kind: webhook, headers: {a: b, A: c}`:             "twice",
		`kind: webhook, headers: {a: {secret: b}}`:         "{file: PATH}",
		`kind: webhook, headers: {a: {file: no-such-one}}`: "must be the path of a file",
	} {
		_, err := Load(writeSettings(t, map[string]string{"targets.yaml": "targets: {a: {url: 'https://example.org', " + fields + "}}"}))
		require.ErrorContains(t, err, want, fields)
	}
}

func TestCustomValuesStayAsWritten(t *testing.T) {
	s, err := Load(writeSettings(t, map[string]string{
		"targets.yaml": "targets: {a: {kind: webhook, url: 'https://example.org', headers: {Pin: 0123}, body: {to: [+4917012345, 0170], chat: -100}}}",
	}))
	require.NoError(t, err)
	require.Equal(t, map[string]any{"to": []any{"+4917012345", "0170"}, "chat": int64(-100)}, s.Targets["a"].custom.body)
	require.Equal(t, "0123", s.Targets["a"].custom.header.Get("Pin"))
}
