package job

import (
	"reflect"
	"strings"
)

// Sensitivity says what of a field may hold a secret. Viewers, plans, the audit log and dead letters do not show that.
type Sensitivity uint8

// The zero value is for fields that everybody may see.
const (
	SensitiveValue Sensitivity = iota + 1 // a string, or the values of a map
	SensitiveQuery                        // what follows the "?" of a URL
)

// SensitivePart is what is sensitive of one field: a text, or the values of a map. Values must not be changed in place.
type SensitivePart struct {
	Text   string
	Values map[string]string
}

// Sensitive returns the sensitive parts of a, empty ones too, by the paths of their fields, such as http.body.
func (a *Action) Sensitive() map[string]SensitivePart {
	all := map[string]SensitivePart{}
	a.MapSensitive(func(path string, part SensitivePart) SensitivePart {
		all[path] = part
		return part
	})
	return all
}

// WithoutSensitive returns a copy of a whose sensitive parts are empty.
func (a *Action) WithoutSensitive() Action {
	return a.MapSensitive(func(string, SensitivePart) SensitivePart { return SensitivePart{} })
}

// MapSensitive returns a copy of a whose sensitive parts are those that replace returns.
func (a *Action) MapSensitive(replace func(path string, part SensitivePart) SensitivePart) Action {
	c := *a
	mapSensitive(&c, "", replace)
	return c
}

func mapSensitive(g Group, prefix string, replace func(string, SensitivePart) SensitivePart) {
	for f := range g.Fields {
		text, isText := f.Value.(*string)
		switch v := f.Elem(); {
		case v.Kind() == reflect.Pointer && !v.IsNil():
			own := reflect.New(v.Type().Elem()) // other copies of the action share the original
			own.Elem().Set(v.Elem())
			v.Set(own)
			mapSensitive(own.Interface().(Group), prefix+f.Name+".", replace)
		case f.Sensitive == SensitiveQuery:
			address, query, _ := strings.Cut(*text, "?")
			if other := replace(prefix+f.Name, SensitivePart{Text: query}).Text; other != "" {
				*text = address + "?" + other
			} else if query != "" {
				*text = address
			}
		case f.Sensitive == SensitiveValue && isText:
			*text = replace(prefix+f.Name, SensitivePart{Text: *text}).Text
		case f.Sensitive == SensitiveValue:
			values := f.Value.(*map[string]string)
			*values = replace(prefix+f.Name, SensitivePart{Values: *values}).Values
		}
	}
}
