package schedule

import (
	"strings"
	"time"
	"unicode/utf8"
)

// Options are the parameters of an expression.
type Options struct {
	// Seconds allows a sixth field at the beginning, for the second.
	Seconds bool

	// Location is the time zone of the expression; nil means UTC.
	Location *time.Location

	// Key determines the values of H and ~. The same key gives the same times
	// on every host and after every restart. Belfry uses the job's name.
	Key string
}

// Schedule is a parsed expression. The zero value is not usable; see Parse.
type Schedule struct {
	loc      *time.Location
	kind     kind
	interval int64        // kindEvery: seconds between due times
	at       int64        // kindAt: Unix seconds of the only due time
	spec     spec         // kindFields
	entries  *[]*Schedule // kindList; a pointer, so that a Schedule can be the key of a map
}

type kind uint8

const (
	kindFields kind = iota
	kindEvery
	kindAt
	kindList
)

// maxExpr limits an expression, in bytes. An expression that lists every minute
// in every field has a third of that length.
const maxExpr = 1024

// Parse parses an expression: five fields, or six with Options.Seconds, or one
// of the @ forms, or a list of these (see Join). Errors are of type *Error, with a position in bytes. A
// schedule whose day never comes (30 February) is also an error.
func Parse(expr string, o Options) (*Schedule, error) {
	parse := parseOne
	if IsList(expr) {
		parse = parseList
	}
	s, err := parse(expr, o)
	if err != nil {
		return nil, err
	}
	return s, nil
}

func parseOne(expr string, o Options) (*Schedule, *Error) {
	s := &Schedule{loc: o.Location}
	if s.loc == nil {
		s.loc = time.UTC
	}
	if len(expr) > maxExpr {
		return nil, &Error{Pos: maxExpr, Len: len(expr) - maxExpr, Msg: "the expression is longer than 1024 bytes"}
	}
	fields := split(expr)
	if len(fields) == 0 {
		return nil, &Error{Len: len(expr), Msg: "the expression is empty", Hint: "five fields: minute hour day-of-month month day-of-week, or @daily"}
	}
	if err := s.parse(fields, o); err != nil {
		if blank := errPastedBlank(expr); blank != nil {
			err = blank
		} else if mistake := suggestCorrection(fields, o); mistake != nil {
			err = mistake
		} else if dialect := recogniseDialect(expr, fields, o); dialect != nil {
			err = dialect
		}
		err.char = utf8.RuneCountInString(expr[:min(err.Pos, len(expr))])
		return nil, err
	}
	return s, nil
}

func (s *Schedule) parse(fields []token, o Options) *Error {
	if fields[0].text[0] == '@' {
		return s.parseAt(fields, o)
	}
	return s.parseFields(fields, o)
}

// Location returns the schedule's time zone.
func (s *Schedule) Location() *time.Location { return s.loc }

// token is a part of the expression with its position.
type token struct {
	text string
	pos  int
}

// sub returns the part [i, j) of a token.
func (t token) sub(i, j int) token { return token{t.text[i:j], t.pos + i} }

// split splits an expression at blanks and tabs, as cron does.
func split(expr string) []token {
	out := make([]token, 0, 6) // five fields and seconds
	for i := 0; i < len(expr); {
		if expr[i] == ' ' || expr[i] == '\t' {
			i++
			continue
		}
		n := strings.IndexAny(expr[i:], " \t")
		if n < 0 {
			n = len(expr) - i
		}
		out = append(out, token{expr[i : i+n], i})
		i += n
	}
	return out
}
