package schedule

import (
	"strconv"
	"strings"
	"time"
)

// suggestCorrection recognises common mistakes in an expression that Parse refused: a
// comment, blanks inside a field, an instant, a time of day. The hint of the
// returned error is a valid expression. slips returns nil if it recognises
// nothing.
func suggestCorrection(fields []token, o Options) *Error {
	for _, fix := range []func([]token, Options) (msg, write string){fixWrapper, fixBlanks, fixComment, fixSeparators, fixLongNames, fixInterval, fixInstant, fixTimeOfDay} {
		msg, write := fix(fields, o)
		if write == "" || (&Schedule{}).parse(split(write), o) != nil {
			continue
		}
		first, last := fields[0], fields[len(fields)-1]
		return &Error{Pos: first.pos, Len: last.pos + len(last.text) - first.pos, Msg: msg, Hint: "write " + write}
	}
	return nil
}

func texts(fields []token) []string {
	words := make([]string, len(fields))
	for i, f := range fields {
		words[i] = f.text
	}
	return words
}

// fixWrapper removes cron(…) around five fields. AWS uses that form, but with six
// fields.
func fixWrapper(fields []token, _ Options) (msg, write string) {
	whole := strings.Join(texts(fields), " ")
	inner, found := strings.CutPrefix(whole, "cron(")
	inner, closed := strings.CutSuffix(inner, ")")
	if !found || !closed || len(strings.Fields(inner)) != 5 {
		return "", ""
	}
	return "the five fields must not be inside cron(…)", inner
}

// fixComment finds a word that begins with #. Words such as #3 are not comments,
// but the week of the month.
func fixComment(fields []token, _ Options) (msg, write string) {
	for i, f := range fields {
		if f.text[0] == '#' && i > 0 && !isWeekOfMonth(texts(fields[i:])) {
			return "a schedule must not contain a comment", strings.Join(texts(fields[:i]), " ")
		}
	}
	return "", ""
}

// isWeekOfMonth reports whether the words form a week of the month such as #3, written
// in one piece or two.
func isWeekOfMonth(words []string) bool {
	n, ok := number(strings.TrimPrefix(strings.Join(words, ""), "#"))
	return ok && n >= 1 && n <= 5
}

// fixBlanks joins words that belong to one field because of commas, dashes or #:
// "mon, wed", "MON - FRI" and "mon #1".
func fixBlanks(fields []token, _ Options) (msg, write string) {
	var words []string
	for i, f := range fields {
		if f.text[0] == '#' && len(words) > 0 && isWeekOfMonth(texts(fields[i:])) {
			words[len(words)-1] += strings.Join(texts(fields[i:]), "")
			break
		}
		if n := len(words); n > 0 && (strings.ContainsAny(f.text[:1], ",-") || strings.ContainsAny(words[n-1][len(words[n-1])-1:], ",-")) {
			words[n-1] += f.text
			continue
		}
		words = append(words, f.text)
	}
	return "a field must not contain spaces", strings.Join(words, " ")
}

// fixSeparators replaces other separators by commas and dashes.
func fixSeparators(fields []token, _ Options) (msg, write string) {
	whole := strings.Join(texts(fields), " ")
	switch {
	case strings.ContainsAny(whole, ";|&"):
		return "values must be separated by commas", strings.NewReplacer(";", ",", "|", ",", "&", ",").Replace(whole)
	case strings.ContainsAny(whole, "–—") || strings.Contains(whole, ".."):
		return "a range needs a dash, -", strings.NewReplacer("–", "-", "—", "-", "..", "-").Replace(whole)
	}
	return "", ""
}

// fixLongNames shortens the names of days and months if there are several. The parser
// itself reports a single one.
func fixLongNames(fields []token, _ Options) (msg, write string) {
	whole, found := strings.ToLower(strings.Join(texts(fields), " ")), 0
	for day := range time.Weekday(7) {
		long := strings.ToLower(day.String())
		found += strings.Count(whole, long)
		whole = strings.ReplaceAll(whole, long, long[:3])
	}
	for month := time.January; month <= time.December; month++ {
		long := strings.ToLower(month.String())
		found += strings.Count(whole, long)
		whole = strings.ReplaceAll(whole, long, long[:3])
	}
	if found < 2 {
		return "", ""
	}
	return "names of days and months have three letters", whole
}

// fixInterval recognises "@every 5 minutes" and "@every 2d".
func fixInterval(fields []token, _ Options) (msg, write string) {
	if !strings.EqualFold(fields[0].text, "@every") || len(fields) < 2 {
		return "", ""
	}
	words := strings.ToLower(strings.Join(texts(fields[1:]), " "))
	total, ok := SpeltDuration(words)
	if !ok {
		total, ok = SpeltDuration("1 " + words) // @every minute
	}
	if !ok {
		return "", ""
	}
	return "an interval must be one word with hours, minutes and seconds", formatEvery(total)
}

// formatEvery returns the @every form of an interval, without units that are zero at its end.
func formatEvery(interval time.Duration) string {
	text := interval.String() // 1h0m0s
	if interval%time.Minute == 0 {
		text = strings.TrimSuffix(text, "0s")
	}
	if interval%time.Hour == 0 {
		text = strings.TrimSuffix(text, "0m")
	}
	return "@every " + text
}

// fixInstant recognises a date and a time, with or without @at, and AWS's at(…).
// Without an offset, it uses the job's time zone.
func fixInstant(fields []token, o Options) (msg, write string) {
	words, msg := texts(fields), "this is a single date and time"
	if strings.EqualFold(words[0], "@at") {
		words, msg = words[1:], "a date and time must be in RFC 3339 format, with an offset"
	}
	text, loc := strings.Join(words, " "), o.Location
	if inner, found := strings.CutPrefix(text, "at("); found && strings.HasSuffix(inner, ")") {
		text, msg = strings.TrimSuffix(inner, ")"), "this is an AWS at expression"
	}
	if loc == nil {
		loc = time.UTC
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05", "2006-01-02T15:04"} {
		for _, form := range []string{layout, strings.Replace(layout, "T", " ", 1)} {
			if at, err := time.ParseInLocation(form, text, loc); err == nil {
				return msg, "@at " + at.Format(time.RFC3339)
			}
		}
	}
	return "", ""
}

// fixTimeOfDay recognises 9:30 instead of a minute and an hour.
func fixTimeOfDay(fields []token, _ Options) (msg, write string) {
	hours, minutes, found := strings.Cut(fields[0].text, ":")
	hour, okHour := number(hours)
	minute, okMinute := number(minutes)
	if !found || !okHour || !okMinute {
		return "", ""
	}
	rest := texts(fields[1:])
	if len(rest) == 4 && rest[0] == "*" {
		rest = rest[1:] // the field for the hour is still there
	}
	if len(rest) != 3 {
		return "", ""
	}
	return "this is a time of day: the minute comes first, then the hour", strconv.Itoa(minute) + " " + strconv.Itoa(hour) + " " + strings.Join(rest, " ")
}
