package job

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"reflect"
)

// size reports the largest field of a job whose record is too long.
func (c *Checker) size(j *Job) {
	// Nearly all jobs would fit even if every byte had to be escaped. Saying so at once matters
	// when a scheduler starts.
	const escaped = 6
	if escaped*c.bytes < MaxRecord/2 && len(j.OnlyOn)+len(j.ExceptOn)+len(j.Blackouts)+len(j.Unknown) == 0 {
		return
	}
	const rest = 1024 // the names of fields, and all values that are short
	worst, most, total := "", 0, rest
	add := func(field string, size int) {
		if total += size; size > most {
			worst, most = field, size
		}
	}
	encodedSizes(j, "", add)
	if unknown, err := json.Marshal(j.Unknown); err == nil && len(j.Unknown) > 0 {
		add("", encodedSize(string(unknown)))
	}
	if total > MaxRecord {
		c.fail(worst, fmt.Sprintf("takes %d KiB of the job's record, which is limited to %d KiB", (most+1023)>>10, MaxRecord>>10),
			"keep it in a file that the command reads")
	}
}

// encodedSizes passes to add how many bytes each text of g takes in a record.
func encodedSizes(g Group, prefix string, add func(field string, size int)) {
	const instants = `"name":,"from":"2026-12-24T18:00:00Z","to":"2026-12-27T06:00:00Z","weekly":,"timezone":`
	for f := range g.Fields {
		path := prefix + f.Name
		switch path {
		case "image", "done_by", "signature": // short; and signing must not make a job too long
			continue
		case "secrets":
			path = "env"
		case "http.secret_headers":
			path = "http.headers"
		}
		switch v := f.Value.(type) {
		case *string:
			add(path, encodedSize(*v))
		case *[]string:
			for i, text := range *v {
				add(IndexPath(path, i), encodedSize(text))
			}
		case *map[string]string:
			for _, key := range SortedKeys(*v) {
				add(path+"."+key, encodedSize(key, (*v)[key]))
			}
		case *[]Calendar:
			for i, calendar := range *v {
				add(IndexPath(path, i), calendar.size())
			}
		case *[]Blackout:
			for i, b := range *v {
				add(IndexPath(path, i), encodedSize(b.Name, b.Weekly, b.Timezone, instants))
			}
		case *[]Notify:
			for i, rule := range *v {
				add(IndexPath(path, i), encodedSize(append(wordsOf(rule.When...), rule.To...)...))
			}
		default:
			for at, part := range f.Groups() {
				encodedSizes(part, path+at+".", add)
			}
		}
	}
}

// encodedSize returns how many bytes texts take in a record, including quotes and separators.
func encodedSize(texts ...string) (size int) {
	const around = 4
	for _, text := range texts {
		if len(text) > 6*MaxRecord {
			size += len(text)
		} else if quoted, err := jsontext.AppendQuote(nil, text); err == nil {
			size += len(quoted) + around
		} else {
			size += 6*len(text) + around
		}
	}
	return size
}

// Bytes returns the length of all texts in g.
func Bytes(g Group) (n int) {
	for f := range g.Fields {
		n += f.bytes(0)
		for _, part := range f.Groups() {
			n += Bytes(part)
		}
	}
	return n
}

// bytes returns the length of the field's own texts, with around more for each.
func (f *Field) bytes(around int) (n int) {
	switch v := f.Value.(type) {
	case *string:
		n = around + len(*v)
	case *map[string]string:
		for key, value := range *v {
			n += around + len(key) + len(value)
		}
	default:
		if list := f.Elem(); list.Kind() == reflect.Slice && list.Type().Elem().Kind() == reflect.String {
			for i := range list.Len() {
				n += around + list.Index(i).Len()
			}
		}
	}
	return n
}

// IndexPath returns the path of a list's entry.
func IndexPath(path string, i int) string { return fmt.Sprintf("%s[%d]", path, i) }
