package job

import (
	"fmt"
	"iter"
	"reflect"
	"strings"
	"time"
)

// Field declares a field of a job. Job files are read and written by these declarations, jobs
// and records are checked against them, and the schemas, the editor's help and the tables of the
// manual are made from them.
type Field struct {
	// Name is the key in a job file. A field without one stands for the fields of its Value.
	Name string
	// Value points to the field in a job. Its type decides how the field is read and written: a
	// string, bool, int, float64, time.Duration, time.Time or Size, a list or a map of strings, a list of ints, a
	// Group, a pointer to one, a list of groups or Params. A string that is one of a few words has a type that is an enum.
	Value any
	// For has the actions with which a field of Job or Action is valid. A job with another action that sets it is refused.
	For Actions
	// Version is that of the records in which the field is set, so that older members refuse them. A field
	// that they may ignore has Version1. With SchedulersOnly, the version applies to the job, but not to its runs.
	Version        int
	SchedulersOnly bool
	// Help says what the field means. Page is where the manual says more, relative to docs/.
	Help, Page string

	// Default is the value that a job gets if the field is missing. It has the field's type.
	// Unset says what a missing field means, where Default does not tell.
	Default any
	Unset   string
	// Implied means that a job holds zero in place of Default, so that its record leaves the field
	// out. The default of a new field must be implied, or all versions and signatures would change.
	Implied bool

	// Min and Max bound a number, and Max also the length of a string, a list or a map. Hint goes
	// with the message about a value beyond them. MaxEntry bounds the length of a list's strings.
	Min, Max float64
	Hint     string
	MaxEntry int
	// RecordLimit is the length beyond which a record is unreadable, not just invalid. Zero means
	// the limit that package topic has for the type.
	RecordLimit int

	// Sensitive says what of a field of an Action may hold a secret.
	Sensitive Sensitivity

	Secret     bool // a string that names a secret; job files write {secret: NAME}
	Required   bool // each record has it
	NotEmpty   bool // a job file may not give zero, which would mean the default
	PerJob     bool // it cannot be among the defaults of a file
	RecordOnly bool // job files have no such key
}

// Group is a struct with declared fields: a job, or a part of one.
type Group interface {
	// Fields yields the declarations, with pointers into the group.
	Fields(yield func(Field) bool)
}

// enum is a string type with a fixed set of values.
type enum interface{ words() []string }

// Declare yields the table of a Fields method.
func Declare(yield func(Field) bool, fields []Field) {
	more := true
	for i := 0; more && i < len(fields); i++ {
		if fields[i].Name != "" {
			more = yield(fields[i])
			continue
		}
		fields[i].Value.(Group).Fields(func(f Field) bool { more = yield(f); return more })
	}
}

// Key returns the field's name in records, which includes the unit.
func (f *Field) Key() string {
	switch f.Value.(type) {
	case *time.Duration:
		return f.Name + "_ms"
	case *Size:
		return f.Name + "_bytes"
	}
	return f.Name
}

// Elem returns what Value points to.
func (f *Field) Elem() reflect.Value { return reflect.ValueOf(f.Value).Elem() }

// Words returns the values that the field, or each of its entries, may have; nil if any.
func (f *Field) Words() []string {
	value := f.Value
	if t := f.Elem().Type(); t.Kind() == reflect.Slice {
		value = reflect.Zero(t.Elem()).Interface()
	}
	if e, ok := value.(enum); ok {
		return e.words()
	}
	return nil
}

// IsZero reports whether the field is zero, or an empty list or map.
func (f *Field) IsZero() bool {
	v := f.Elem()
	if k := v.Kind(); k == reflect.Slice || k == reflect.Map {
		return v.Len() == 0
	}
	return v.IsZero()
}

// Groups yields the groups that the field holds, each with what follows the field's name in its
// path: nothing, "[0]" or ".name". Those of a map are copies.
func (f *Field) Groups() iter.Seq2[string, Group] {
	return func(yield func(string, Group) bool) {
		switch v := f.Value.(type) {
		case Group:
			yield("", v)
			return
		case *Params:
			for _, name := range v.Names() {
				if !yield("."+name, new((*v)[name])) {
					return
				}
			}
			return
		}
		if v := f.Elem(); v.Kind() == reflect.Pointer && !v.IsNil() {
			yield("", v.Interface().(Group))
		} else if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct {
			for i := range v.Len() {
				if !yield(IndexPath("", i), v.Index(i).Addr().Interface().(Group)) {
					return
				}
			}
		}
	}
}

// Parts returns an empty group like those that Groups yields, or nil if the field has no parts.
func (f *Field) Parts() Group {
	t := f.Elem().Type()
	if k := t.Kind(); k == reflect.Slice || k == reflect.Pointer || k == reflect.Map {
		t = t.Elem()
	}
	g, _ := reflect.TypeAssert[Group](reflect.New(t))
	return g
}

// DefaultText returns the default as people read it, or "" if there is none to speak of.
func (f *Field) DefaultText() string {
	if f.Unset != "" || f.Default == nil {
		return f.Unset
	}
	return "`" + FormatValue(f.Default) + "`"
}

// ValuesText says which values a job file may give, or "" if the type says it all.
func (f *Field) ValuesText() string {
	v := f.Elem()
	switch {
	case f.Words() != nil:
		return "`" + strings.Join(f.Words(), "`, `") + "`"
	case f.Max == 0:
		return ""
	case v.Kind() == reflect.String:
		return fmt.Sprintf("up to %.0f characters", f.Max)
	case v.Kind() == reflect.Slice || v.Kind() == reflect.Map:
		return fmt.Sprintf("up to %.0f entries", f.Max)
	}
	return f.Bound(f.Min) + " to " + f.Bound(f.Max)
}

// Bound formats Min or Max as a value of the field.
func (f *Field) Bound(x float64) string {
	return FormatValue(reflect.ValueOf(x).Convert(f.Elem().Type()).Interface())
}

// FormatValue returns a single value as job files have it, without quotes.
func FormatValue(value any) string {
	switch v := value.(type) {
	case time.Duration:
		return FormatDuration(v)
	case time.Time:
		return v.Format(time.RFC3339)
	}
	return fmt.Sprint(value)
}

func wordsOf[T ~string](all ...T) []string {
	words := make([]string, len(all))
	for i, word := range all {
		words[i] = string(word)
	}
	return words
}
