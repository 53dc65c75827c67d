package jobfile

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// span is a position in a file. Line and column count from 1, the column in
// characters. verbatim says that the value is written there letter by letter,
// so that a column can point into it. length is its length in characters, or 0
// if it is not known.
type span struct {
	line, column int
	verbatim     bool
	length       int
}

func (p span) String() string { return fmt.Sprintf("%d:%d", p.line, p.column) }

// source is the text of a file: UTF-8 without a byte order mark, with lines
// that end in "\n".
type source struct {
	name  string
	text  string
	lines []string
	exact bool // see File.Exact
}

// newSource returns the text of a file, or a problem if it is not text.
func newSource(f File) (*source, *job.Problem) {
	refuse := func(at int, message, hint string) (*source, *job.Problem) {
		line := 1 + bytes.Count(f.Data[:at], []byte("\n"))
		start := bytes.LastIndexByte(f.Data[:at], '\n') + 1
		return nil, &job.Problem{
			File: f.Name, Line: line, Column: 1 + utf8.RuneCount(f.Data[start:at]),
			Message: message, Hint: hint,
		}
	}
	if len(f.Data) > MaxFile {
		return nil, &job.Problem{
			File: f.Name, Line: 1, Column: 1,
			Message: fmt.Sprintf("the file is %d MiB long, more than the %d MiB a job file may have", len(f.Data)>>20, MaxFile>>20),
			Hint:    "split it into several files",
		}
	}
	f.Data = textfile.Decode(f.Data)
	if !IsCrontab(f.Name) && bytes.IndexByte(f.Data, '\r') >= 0 {
		f.Data = bytes.ReplaceAll(f.Data, []byte("\r"), []byte("\n")) // only a command could mean it as a character
	}
	if bytes.Count(f.Data, []byte("\n")) > maxLines {
		return refuse(0, fmt.Sprintf("the file has more than %d lines", maxLines), "split it into several files")
	}
	if len(bytes.TrimSpace(f.Data)) == 0 {
		// An empty file does not mean "no jobs". An editor or a failed copy may
		// have emptied it.
		if f.Beside {
			return refuse(0, "the file is empty", "")
		}
		return refuse(0, "the file is empty", "for a file without jobs, write jobs: [] in YAML or a comment in a crontab")
	}
	for i := 0; i < len(f.Data); {
		r, size := utf8.DecodeRune(f.Data[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			return refuse(i, fmt.Sprintf("byte 0x%02X is not UTF-8", f.Data[i]), "save the file as UTF-8")
		case r == 0:
			return refuse(i, "control character U+0000", textfile.NULHint)
		case r == '\r':
			return refuse(i, "a carriage return in the middle of a line", `end lines with "\n" or "\r\n"`)
		case r < ' ' && r != '\t' && r != '\n', r == 0x7F, r == 0xFEFF:
			return refuse(i, fmt.Sprintf("control character U+%04X", r), "remove it; in YAML a double-quoted string may hold it as an escape")
		}
		i += size
	}
	text := string(f.Data)
	return &source{name: f.Name, exact: f.Exact, text: text, lines: strings.Split(text, "\n")}, nil
}

// find returns the place of a value at or shortly after the given line and
// column; there may be a quote before it. If the file has no such place, it
// returns the beginning.
func (s *source) find(line, column int, value string) span {
	const furthest = 4096 // limits the time spent on a very long line
	if line < 1 || line > len(s.lines) || column < 1 {
		return span{line: 1, column: 1}
	}
	if column > furthest {
		return span{line: line, column: column}
	}
	rest := s.lines[line-1]
	for range column - 1 {
		_, size := utf8.DecodeRuneInString(rest)
		rest = rest[size:]
	}
	length := utf8.RuneCountInString(value)
	if strings.HasPrefix(rest, value) {
		return span{line: line, column: column, verbatim: true, length: length}
	}
	if len(rest) > 0 && (rest[0] == '"' || rest[0] == '\'') && strings.HasPrefix(rest[1:], value) {
		return span{line: line, column: column + 1, verbatim: true, length: length}
	}
	return span{line: line, column: column}
}

// hasHash reports whether a line has a #.
func (s *source) hasHash(line int) bool {
	return line >= 1 && line <= len(s.lines) && strings.IndexByte(s.lines[line-1], '#') >= 0
}

// behind returns what follows a value on its line, or "" if that is not known.
func (s *source) behind(at span) string {
	if !at.verbatim {
		return ""
	}
	rest := s.lines[at.line-1]
	for range at.column - 1 + at.length {
		_, size := utf8.DecodeRuneInString(rest)
		rest = rest[size:]
	}
	return rest
}

// problem returns a Problem in this file. All problems with a position are made here.
func (s *source) problem(at span, field, message, hint string) job.Problem {
	p := job.Problem{File: s.name, Line: at.line, Column: at.column, Field: field, Message: message, Hint: hint}
	conceal(&p)
	if at.line >= 1 && at.line <= len(s.lines) && !strings.Contains(message, "U+") {
		if note := textfile.PastedHint(s.lines[at.line-1]); note != "" && note != hint {
			p.Hint = strings.TrimPrefix(p.Hint+"; "+note, "; ")
		}
	}
	if at.length > 0 {
		p.EndColumn = at.column + at.length
	}
	return p
}
