package main

import (
	"fmt"
	"go/types"
	"strings"
)

func writeState(f *file) {
	f.activeRecord()
	state := f.lookup("jobstate.JobState")
	f.copier(state)
	for _, tag := range []string{"reset", "clock", "delete"} {
		f.visitor(tag, state)
	}
	f.visitor("clock", f.lookup("jobstate.Host"))
}

// activeRecord writes the form that an Active has in records. A tag "record" has the fields that take the place of another.
func (f *file) activeRecord() {
	var same strings.Builder
	f.line("// ActiveRecord is an Active as records and the API have it.\ntype ActiveRecord struct {")
	for _, d := range fieldsOf(f.lookup("jobstate.Active")) {
		if replacements := d.Get("record"); replacements != "" {
			for replacement := range strings.SplitSeq(replacements, ";") {
				words := strings.Fields(replacement)
				f.line("%s %s `json:%q`", words[0], words[1], words[2])
			}
		} else if d.key() != "-" {
			f.line("%s %s `json:%q`", d.Name(), f.source(d.Type()), d.Get("json"))
			fmt.Fprintf(&same, "%[1]s: v.%[1]s,\n", d.Name())
		}
	}
	f.line("}\n\nfunc (v *Active) plainFields() ActiveRecord {\nreturn ActiveRecord{\n%s}\n}", &same)
	f.line("\nfunc (v *ActiveRecord) plainFields() Active {\nreturn Active{\n%s}\n}", &same)
}

// copier returns the function that turns a shallow copy of a struct into a deep one.
func (f *file) copier(t types.Type) string {
	return f.function("unshare", t, "%s(v *%s)", func() {
		for _, d := range fieldsOf(t) {
			switch v := "v." + d.Name(); d.Get("copy") {
			case "shared":
			case "clear":
				f.line("%s = %s", v, f.zero(d.Type()))
			default:
				f.unshare(d, d.Type(), v)
			}
		}
	})
}

func (f *file) unshare(d field, t types.Type, v string) {
	if !contains(t, isReference) {
		return
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		f.line("%s(%s)", f.copier(t), address(v))
	case *types.Pointer:
		f.line("if %[1]s != nil {\n%[1]s = new(*%[1]s)", v)
		f.unshare(d, u.Elem(), "*"+v)
		f.line("}")
	case *types.Slice:
		f.line("%[1]s = slices.Clone(%[1]s)", v)
		if contains(u.Elem(), isReference) {
			f.eachElement(t, v, func(t types.Type, v string) { f.unshare(d, t, v) })
		}
	default:
		f.fail(d, `is a map, which is not copied. Replace it instead of changing it, and add copy:"shared"`)
	}
}

// visitor returns the function that does to each field of a struct what one of its tags says.
func (f *file) visitor(tag string, t types.Type) string {
	return f.function(tag+"In", t, "%s(v *%s, now time.Time)", func() {
		for _, d := range fieldsOf(t) {
			required := tag != "clock" || contains(d.Type(), isTime)
			if required && d.Get(tag) == "" {
				f.fail(d, fmt.Sprintf(`has no tag %[1]s. Add %[1]s:"keep", %[1]s:"clear" or another action`, tag))
			}
			for _, action := range d.list(tag) {
				f.visit(tag, action, d.Type(), "v."+d.Name())
			}
		}
	})
}

func (f *file) visit(tag, action string, t types.Type, v string) {
	switch action {
	case "keep":
	case "clear":
		f.line("%s = %s", v, f.zero(t))
	case "now":
		f.line("%s = now", v)
	case "limit":
		f.line("%[1]s = instant.Earliest(%[1]s, now)", v)
	case "clearFuture":
		f.line("if %[1]s.After(now) {\n%[1]s = time.Time{}\n}", v)
	case "fields":
		hasElements := f.eachElement(t, v, func(t types.Type, v string) { f.visit(tag, action, t, v) })
		if !hasElements {
			f.line("%s(%s, now)", f.visitor(tag, t), address(v))
		}
	default:
		f.line("v.%s(now)", action)
	}
}
