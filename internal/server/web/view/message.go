package view

import (
	"html/template"
	"regexp"
	"slices"
	"strings"
)

// The messages of status and doctor are written for a terminal. The functions of this file adapt them to a page.

// Message escapes a message, shows its commands and flags as code, and links the pages of the manual that it names.
func Message(text string) template.HTML {
	marked := regexp.MustCompile(`"(?:belfry |timedatectl)[^"]*"|\bdocs/[\w/-]+\.md(?:#[\w-]+)?|(?:^|[ (])(?:belfry [a-z]|--[a-z])`)
	var out strings.Builder
	for {
		at := marked.FindStringIndex(text)
		if at == nil {
			return template.HTML(out.String() + template.HTMLEscapeString(text))
		}
		start, end := at[0], at[1]
		if text[start] == ' ' || text[start] == '(' {
			start++
		}
		out.WriteString(template.HTMLEscapeString(text[:start]))
		switch text[start] {
		case '"':
			out.WriteString(code(text[start+1 : end-1]))
		case 'd':
			out.WriteString(`<a href="/` + text[start:end] + `">` + text[start:end] + "</a>") // the pattern allows nothing to escape
		case '-':
			end = start + len(text[start:]) - len(strings.TrimLeft(text[start:], "-abcdefghijklmnopqrstuvwxyz"))
			out.WriteString(code(text[start:end]))
		default:
			end = start + commandLength(text[start:])
			out.WriteString(code(text[start:end]))
		}
		text = text[end:]
	}
}

func code(text string) string {
	return `<code class="command">` + template.HTMLEscapeString(text) + "</code>"
}

// commandLength returns the length of the command without quotes at the start of text. It ends at
// punctuation, or before a word that continues the sentence.
func commandLength(text string) int {
	prose := []string{"again", "and", "for", "if", "lists", "or", "prints", "says", "shows", "then", "to", "when"}
	length := 0
	for word := range strings.SplitSeq(text, " ") {
		bare := strings.TrimRight(word, ".,;:)")
		if slices.Contains(prose, bare) {
			break
		}
		if bare != word {
			return length + len(bare)
		}
		length += len(word) + 1
	}
	return length - 1
}

// Sentence returns a message that begins with a capital, unless it begins with a name such as etl/load.
func Sentence(text string) string {
	first, rest, _ := strings.Cut(text, " ")
	if strings.HasPrefix(rest, "is stalled") { // the name of a job can look like a word
		return "Job " + text
	}
	if strings.Trim(first, "abcdefghijklmnopqrstuvwxyz',") != "" {
		return text
	}
	return Capital(text)
}

// FirstClause returns what a message says before its details, which may quote the raw answer of a service.
// It keeps the names after a clause such as "these jobs wait:".
func FirstClause(text string) string {
	quoted := false
	for i, c := range []byte(text) {
		switch {
		case c == '"':
			quoted = !quoted
		case quoted:
		case strings.HasPrefix(text[i:], " ("):
			return text[:i]
		case !strings.HasPrefix(text[i+1:], " "):
		case c == ':' && announcesNames(text[:i]):
		case c == ':', c == ';', c == '.':
			return text[:i]
		}
	}
	return strings.TrimSuffix(text, ".")
}

func announcesNames(clause string) bool {
	return strings.Contains(strings.ToLower(clause), "these ") && !strings.Contains(clause, ": ")
}
