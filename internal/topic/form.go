package topic

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/belfry-cron/belfry/internal/job"
)

// form writes or reads a usual record without reflection, and so faster than the JSON library
// (BenchmarkForms). A usual record has only the fields that forms.go lists. Its text has them in
// that order, without blanks between them.
//
// A form decides nothing. It gives up on any other record, and the library takes over. Tests hold
// it to the library's bytes and values.
type form struct {
	// text is what was written, or what is left to read.
	text    []byte
	reading bool
	// first means that the open object or list is still empty.
	first  bool
	gaveUp bool
}

// presence says whether a field is written if it is zero.
type presence bool

const always, unlessZero presence = true, false

// unusual gives up if the record has a field that the form does not list.
func (f *form) unusual(is bool) { f.gaveUp = f.gaveUp || is }

// done reports whether the form has dealt with the whole record.
func (f *form) done() bool { return !f.gaveUp && (!f.reading || len(f.text) == 0) }

// mark writes a byte, or reads it if it comes next.
func (f *form) mark(c byte) bool {
	switch {
	case !f.reading:
		f.text = append(f.text, c)
	case len(f.text) > 0 && f.text[0] == c:
		f.text = f.text[1:]
	default:
		return false
	}
	return true
}

func (f *form) open(bracket byte)  { f.unusual(!f.mark(bracket)); f.first = true }
func (f *form) close(bracket byte) { f.unusual(!f.mark(bracket)); f.first = false }

// has writes the name of a field that is present, or reads the name if it comes next. The value
// must follow if it returns true.
func (f *form) has(name string, present bool) bool {
	if f.reading {
		return f.hasNext(name)
	}
	if present {
		f.name(name)
	}
	return present
}

func (f *form) name(name string) {
	b := f.text
	if !f.first {
		b = append(b, ',')
	}
	f.text, f.first = append(append(append(b, '"'), name...), '"', ':'), false
}

func (f *form) hasNext(name string) bool {
	rest := f.text
	if !f.first {
		if len(rest) == 0 || rest[0] != ',' {
			return false
		}
		rest = rest[1:]
	}
	n := len(name)
	if f.gaveUp || len(rest) < n+3 || rest[n+1] != '"' || string(rest[1:n+1]) != name || rest[0] != '"' || rest[n+2] != ':' {
		return false
	}
	f.text, f.first = rest[n+3:], false
	return true
}

// quoted reads a string that has no escapes.
func (f *form) quoted() []byte {
	f.unusual(!f.mark('"'))
	for i, c := range f.text {
		if c == '"' {
			s := f.text[:i]
			f.text = f.text[i+1:]
			f.unusual(!utf8.Valid(s))
			return s
		}
		if c < ' ' || c == '\\' {
			break
		}
	}
	f.gaveUp = true
	return nil
}

func (f *form) string(s *string) {
	if f.reading {
		*s = string(f.quoted())
		return
	}
	var err error
	f.text, err = jsontext.AppendQuote(f.text, *s)
	f.unusual(err != nil)
}

func text[T ~string](f *form, name string, s *T, p presence) {
	if value := string(*s); f.has(name, p == always || value != "") {
		if f.string(&value); f.reading {
			*s = T(value)
		}
	}
}

func number[T int | int32 | int64](f *form, name string, n *T, p presence) {
	if !f.has(name, p == always || *n != 0) {
		return
	}
	if !f.reading {
		f.text = strconv.AppendInt(f.text, int64(*n), 10)
		return
	}
	value := f.integer()
	*n = T(value)
	f.unusual(int64(*n) != value)
}

// integer reads a whole number. Up to 19 digits, an overflow shows in the sign.
func (f *form) integer() int64 {
	negative, value, n := f.mark('-'), int64(0), 0
	for ; n < len(f.text) && '0' <= f.text[n] && f.text[n] <= '9'; n++ {
		value = 10*value + int64(f.text[n]-'0')
	}
	f.unusual(n == 0 || n > 19 || value < 0 || n > 1 && f.text[0] == '0')
	if f.text = f.text[n:]; negative {
		return -value
	}
	return value
}

// duration deals with a field that is left out if it is zero. So do flag and variables.
func (f *form) duration(name string, d *time.Duration) {
	ms := d.Milliseconds()
	if !f.reading && *d == 0 {
		return
	}
	if number(f, name, &ms, always); f.reading {
		f.unusual(ms < 0 || ms > job.MaxDuration.Milliseconds())
		*d = milliseconds(float64(ms))
	}
}

func (f *form) flag(name string, set *bool) {
	if !f.has(name, *set) {
		return
	}
	if !f.reading {
		f.text = append(f.text, "true"...)
		return
	}
	f.text, *set = bytes.CutPrefix(f.text, []byte("true"))
	f.unusual(!*set)
}

func (f *form) instant(name string, t *time.Time, p presence) {
	if !f.has(name, p == always || !t.IsZero()) {
		return
	}
	if f.reading {
		// Package time accepts more than RFC 3339 does: an hour of one digit, a decimal comma, odd offsets.
		s := f.quoted()
		f.unusual(len(s) < 20 || s[13] != ':' || s[19] == ',' || s[len(s)-1] != 'Z' || t.UnmarshalText(s) != nil)
		return
	}
	written, err := t.AppendText(append(f.text, '"'))
	if f.unusual(err != nil); err == nil {
		f.text = append(written, '"')
	}
}

func (f *form) variables(name string, values *map[string]string) {
	if !f.has(name, len(*values) > 0) {
		return
	}
	f.open('{')
	defer f.close('}')
	if !f.reading {
		for i, key := range slices.Sorted(maps.Keys(*values)) {
			if value := (*values)[key]; i == 0 || f.mark(',') {
				f.pair(&key, &value)
			}
		}
		return
	}
	if *values == nil {
		*values = map[string]string{}
	}
	for i := 0; !f.gaveUp && (i == 0 || f.mark(',')); i++ {
		var key, value string
		f.pair(&key, &value)
		(*values)[key] = value
		f.unusual(len(*values) != i+1) // the key was there twice
	}
}

func (f *form) pair(key, value *string) {
	f.string(key)
	f.unusual(!f.mark(':'))
	f.string(value)
}

// element reports whether a list that is left out if it is empty has an element i, which must
// follow. It is called for 0, 1, 2 and so on, until it returns false.
func element[T any](f *form, name string, list *[]T, i int) bool {
	switch {
	case i == 0:
		if !f.has(name, len(*list) > 0) {
			return false
		}
		f.open('[')
	case f.gaveUp || !f.reading && i == len(*list) || !f.mark(','):
		f.close(']')
		return false
	}
	if f.reading {
		*list = append(*list, *new(T))
	}
	return true
}

// command deals with a list of at least one argument.
func (f *form) command(args *[]string) {
	for i := 0; element(f, "command", args, i); i++ {
		f.string(&(*args)[i])
	}
	f.unusual(len(*args) == 0)
}
