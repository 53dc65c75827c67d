package notify

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/placeholder"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

const (
	// defaultMaxText and minMaxText are in bytes, so that they also hold for targets that count characters.
	defaultMaxText = 4000
	minMaxText     = 100
	maxHeaders     = 32
	// minMasked is the length from which a header that is not from a file counts as a secret.
	minMasked = 8
)

// customRequest contains the body, headers and max_text of a webhook.
type customRequest struct {
	// body is nil for the standard one. maxText limits each of its strings that has a placeholder.
	body    any
	maxText int
	// single says that body uses {job} or {when}, so that each notice needs a message of its own. separateOutput says
	// that it uses {output}, so that {text} must not repeat the output.
	single, separateOutput bool

	header http.Header
	// secrets are the values of headers that must be masked if an error quotes them.
	secrets []string
}

// parseCustom reads and checks the body, the headers and the max_text of a target.
func parseCustom(f *fileTarget, folder string) (c customRequest, err error) {
	c = customRequest{body: f.Body, maxText: *cmp.Or(f.MaxText, new(defaultMaxText))}
	switch {
	case f.Body == nil && f.MaxText != nil:
		return c, errors.New("max_text limits the strings of body, which is missing")
	case c.maxText < minMaxText:
		return c, fmt.Errorf("max_text must be at least %d", minMaxText)
	}
	err = cmp.Or(c.parseBody(), c.parseHeaders(f.Headers, folder))
	return c, err
}

// parseBody checks the body and its placeholders, and sets single and separateOutput.
func (c *customRequest) parseBody() error {
	switch c.body.(type) {
	case nil:
		return nil
	case map[string]any, []any:
	default:
		return errors.New(`body must be a mapping or a list, such as {text: "{text}"}; Belfry sends it as JSON`)
	}
	encoded, err := topic.Marshal(c.body)
	if err != nil {
		return errors.New("body has a value that JSON cannot hold")
	}
	if regexp.MustCompile(`\{"(text|job|when|url|output)":null\}`).Match(encoded) {
		return errors.New(`body: a placeholder needs quotes, as in "{text}"`)
	}
	for _, written := range regexp.MustCompile(`\{\{[ .]*[A-Za-z_]{1,12} *\}\}|\{[ .]*[A-Za-z_]{1,12} *\}`).FindAllString(string(encoded), -1) {
		switch written {
		case "{text}":
		case "{output}":
			c.separateOutput = true
		case "{url}": // Teams needs it for a button, and posts only 25 messages in five minutes
		case "{job}", "{when}":
			c.single = true
		default:
			return fmt.Errorf("body: there is no %s; the placeholders are {text}, {output}, {job}, {when} and {url}", written)
		}
	}
	if _, over := c.fill(&placeholders{text: strings.Repeat(" ", minMaxText/4)}); over > 0 {
		return errors.New("a string of body leaves no room for its placeholders; shorten it, or raise max_text")
	}
	return nil
}

// keepSpelling replaces the numbers that JSON would spell differently, such as 0123 or the
// phone number +4930123, by their text. It changes mappings and lists in place.
func keepSpelling(value any, written *yamlfile.Node) any {
	switch v := value.(type) {
	case map[string]any:
		for key := range v {
			v[key] = keepSpelling(v[key], written.Get(key))
		}
	case []any:
		for i := range min(len(v), len(written.List())) {
			v[i] = keepSpelling(v[i], written.Items[i])
		}
	case int64, uint64:
		if written != nil && written.Text != fmt.Sprint(v) {
			return written.Text
		}
	}
	return value
}

// headerFile returns the PATH of {file: PATH}, or "".
func headerFile(value any) (path string) {
	if m, _ := value.(map[string]any); len(m) == 1 {
		path, _ = m["file"].(string)
	}
	return path
}

// parseHeaders checks the headers of a target, and reads those whose values are in files. It refuses the headers that
// Belfry sets itself.
func (c *customRequest) parseHeaders(headers map[string]any, folder string) error {
	if len(headers) > maxHeaders {
		return fmt.Errorf("headers has more than %d entries", maxHeaders)
	}
	c.header = http.Header{}
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		key := http.CanonicalHeaderKey(name)
		switch {
		case !httpguts.ValidHeaderFieldName(name):
			return errors.New("headers: a name has a space or another character that HTTP forbids")
		case c.header[key] != nil || slices.Contains([]string{"Host", "Content-Length", "Transfer-Encoding", SignatureHeader, NoticesHeader}, key):
			return fmt.Errorf("headers: %s is listed twice, or Belfry sets it; remove it", key)
		}
		value, err := headerValue(headers[name], folder)
		if err != nil {
			return fmt.Errorf("headers: %s: %w", key, err)
		}
		c.header.Set(key, value)
		if headerFile(headers[name]) != "" || len(value) >= minMasked {
			c.secrets = append(c.secrets, value, value[strings.LastIndexByte(value, ' ')+1:]) // also without "Bearer"
		}
	}
	return nil
}

// headerValue returns the value of a header, which the settings give directly or as {file: PATH}.
func headerValue(setting any, folder string) (value string, err error) {
	switch setting.(type) {
	case string, bool, int64, uint64:
		if value = fmt.Sprint(setting); regexp.MustCompile(`\{(text|job|when|url|output)\}`).MatchString(value) {
			return "", errors.New("placeholders work only in body")
		}
	default:
		if headerFile(setting) == "" {
			return "", errors.New("the value must be a string or {file: PATH}")
		}
		var text []byte
		text, err = readSecret("file", folder, headerFile(setting), true)
		value = string(text)
	}
	if !httpguts.ValidHeaderFieldValue(value) {
		return "", errors.New("the value must be one line")
	}
	return value, err
}

// placeholders has the values that replace {text}, {output}, {job}, {when} and {url} in a body.
type placeholders struct{ text, output, job, when, url string }

// placeholdersOf returns the values of the placeholders for a message. For one notice, the output is the end of its
// run's output. For several, it has one line from each. The job, the occasion and the URL are those of the most severe
// notice.
func placeholdersOf(notices []run.Notice, from origin) *placeholders {
	first := worst(notices)
	p := &placeholders{job: first.Job, when: string(first.When)}
	p.url, _ = from.link(&first)
	if isSummary(notices) {
		p.text = inert(summary(notices, from))
		return p
	}
	var texts, outputs []string
	for _, n := range notices {
		if len(notices) == 1 {
			outputs = append(outputs, outputOf(n.Outcome))
		} else if line := excerpt(&n); line != "" {
			outputs = append(outputs, n.Job+": "+line)
		}
		n.Outcome = n.Outcome.WithoutOutput()
		href, _ := from.link(&n)
		headline := strings.TrimSpace(inert(n.Job+": "+chatWords(&n)) + "\n" + href)
		texts = append(texts, strings.TrimSpace(headline+"\n"+inert(chatAbout(&n)))) // a cut takes the description before the link
	}
	p.text, p.output = strings.Join(texts, "\n"), inert(strings.Join(outputs, "\n"))
	return p
}

// chatWords is like plainWords, but keeps a chat from reading parts of the sentence as markup. Applications choose a
// timer's key, and the error of a start may quote their input, so neither can be trusted.
func chatWords(n *run.Notice) string {
	key := n.TimerKey
	words := plainWords(n)
	if key != "" && !job.OnlyAlphanumeric(key, "-/: ") { // chats show code as it is
		words = strings.Replace(words, "timer is "+strconv.Quote(key), "timer is `"+strings.ReplaceAll(terminal.Plain(key), "`", "'")+"`", 1)
	}
	return withoutLinkTexts(words)
}

// inert changes text so that a chat finds no mention in it, such as @channel, and no end of a code block. Some chats
// find mentions even in plain text, so it breaks them with a zero-width space.
func inert(text string) string {
	return strings.NewReplacer("@", "@\u200b", "<!", "<\u200b!", "<at", "<\u200bat", "<users/", "<\u200busers/", "```", "'''").Replace(text)
}

// fits reports whether the notices fit into one message without a cut.
func (c *customRequest) fits(notices []run.Notice, from origin) bool {
	if c.body == nil {
		return true
	}
	_, over := c.fill(placeholdersOf(notices, from))
	return over == 0
}

// content returns the custom body for the notices. If a string would exceed max_text, it first cuts the beginning of
// the output, and then the end of the text.
func (c *customRequest) content(notices []run.Notice, from origin) any {
	for p := placeholdersOf(notices, from); ; {
		body, over := c.fill(p)
		switch most := max(0, len(p.output)-over); {
		case over == 0 || p.text == "":
			return body
		case p.output != "":
			p.output = headOf(tailOf(p.output, most), most)
		default:
			p.text = headOf(p.text, len(p.text)-over)
		}
	}
}

// fill returns the body with its placeholders replaced, and by how many bytes its longest string had to be cut to fit
// max_text. It replaces in one pass, so a placeholder within a job's output is not expanded.
func (c *customRequest) fill(p *placeholders) (body any, over int) {
	text := p.text
	if !c.separateOutput && p.output != "" {
		text += "\n\n" + p.output
	}
	values := map[string]string{"text": text, "output": p.output, "job": p.job, "when": p.when, "url": p.url}
	lookup := func(name string) (string, bool) {
		value, known := values[name]
		return value, known
	}
	body = mapStrings(c.body, func(template string) string {
		if p.output == "" {
			template = withoutOutputBlock(template)
		}
		filled := placeholder.Fill(template, lookup, placeholder.Plain)
		if filled == template {
			return template
		}
		over = max(over, len(filled)-c.maxText)
		return headOf(filled, c.maxText)
	})
	return body, over
}

// withoutOutputBlock removes a code block that holds only {output}, unless nothing else would be left.
func withoutOutputBlock(template string) string {
	if !strings.Contains(template, "```") {
		return template
	}
	block := regexp.MustCompile("\\n?```\\w*\\s*\\{output\\}\\s*```")
	return cmp.Or(block.ReplaceAllString(template, ""), template)
}

// mapStrings returns a copy of a JSON value in which f has changed each string but the keys.
func mapStrings(value any, f func(string) string) any {
	switch v := value.(type) {
	case string:
		return f(v)
	case []any:
		list := make([]any, len(v))
		for i := range v {
			list[i] = mapStrings(v[i], f)
		}
		return list
	case map[string]any:
		object := make(map[string]any, len(v))
		for key := range v {
			object[key] = mapStrings(v[key], f)
		}
		return object
	}
	return value
}

// headOf cuts a text to at most so many bytes, and marks the cut.
func headOf(text string, most int) string {
	const mark = "…"
	switch {
	case len(text) <= most:
		return text
	case most <= len(mark):
		return ""
	}
	return strings.ToValidUTF8(text[:most-len(mark)], "") + mark
}
