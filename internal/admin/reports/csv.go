package reports

import (
	"encoding/csv"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// WriteCSV writes the report as CSV, with a header and a row for each group. The columns have the names of the JSON fields.
func (r *Report) WriteCSV(w io.Writer) error {
	var head []string
	for _, c := range csvCells(r, &r.Total) {
		head = append(head, c.head)
	}
	rows := [][]string{head}
	for i := range r.Groups {
		var row []string
		for _, c := range csvCells(r, &r.Groups[i]) {
			row = append(row, c.value)
		}
		rows = append(rows, row)
	}
	return csv.NewWriter(w).WriteAll(rows)
}

type csvCell struct{ head, value string }

// csvCells returns the columns of one group's row in the CSV of a report, each with
// its heading, so that the header and the rows cannot differ.
func csvCells(r *Report, g *Group) []csvCell {
	number := func(n int64) string { return strconv.FormatInt(n, 10) }
	rate := func(share *float64) string {
		if share == nil {
			return ""
		}
		return strconv.FormatFloat(*share, 'f', -1, 64)
	}
	incomplete := slices.ContainsFunc(r.Incomplete, func(gap DataGap) bool { return gap.To.After(r.Period.From) })
	return []csvCell{
		{"name", spreadsheetText(g.Name)},
		{"due", number(g.Due)},
		{"succeeded", number(g.Succeeded)},
		{"failed", number(g.Failed)},
		{"missed", number(g.Missed)},
		{"skipped", number(g.Skipped)},
		{"cancelled", number(g.Cancelled)},
		{"unfinished", number(g.Unfinished)},
		{"success_rate", rate(g.SuccessRate)},
		{"success_rate_change", rate(g.Change)},
		{"retries", number(g.Retries)},
		{"missed_deadlines", number(g.MissedDeadlines)},
		{"lateness_p50_ms", number(g.LatenessP50.Milliseconds())},
		{"lateness_p95_ms", number(g.LatenessP95.Milliseconds())},
		{"duration_p50_ms", number(g.DurationP50.Milliseconds())},
		{"duration_p95_ms", number(g.DurationP95.Milliseconds())},
		{"manual_runs", number(g.Manual.Runs)},
		{"manual_succeeded", number(g.Manual.Succeeded)},
		{"manual_failed", number(g.Manual.Failed)},
		{"timers_runs", number(g.Timers.Runs)},
		{"timers_succeeded", number(g.Timers.Succeeded)},
		{"timers_failed", number(g.Timers.Failed)},
		{"incomplete", strconv.FormatBool(incomplete)},
	}
}

// spreadsheetText escapes a name for a CSV cell so that a spreadsheet keeps it as text. It would run =1+1 as a
// formula, and turn 007 into 7, so a name that does not begin with a letter gets an apostrophe. So does the text
// after a semicolon or a tab, at which some spreadsheets begin a new cell.
func spreadsheetText(text string) string {
	if first, _ := utf8.DecodeRuneInString(text); text != "" && !unicode.IsLetter(first) {
		text = "'" + text
	}
	return strings.NewReplacer(";", ";'", "\t", "\t'").Replace(text)
}
