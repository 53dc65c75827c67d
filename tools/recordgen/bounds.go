package main

import (
	"go/types"
	"strings"
)

func writeBounds(f *file) {
	for _, record := range []string{
		"topic.Job", "topic.ShardRecord", "jobstate.JobState", "member.Heartbeat", "audit.Record", "access.Token", "host.Host",
		"run.Run", "run.Event", "run.Request", "run.Notice", "run.Control", "run.DeadLetter", "run.Output", "run.Known",
	} {
		f.checker(f.lookup(record))
	}
}

// checker returns the method of topic.bounds that checks a struct.
func (f *file) checker(t types.Type) string {
	return f.function("check", t, "(b *bounds) %s(v *%s)", func() {
		for _, d := range fieldsOf(t) {
			if key := d.key(); key != "-" && key != "v" { // the decoder checks the version
				f.check(d, d.Type(), "v."+d.Name(), d.list("bound"))
			}
		}
	})
}

func (d field) key() string {
	key, _, _ := strings.Cut(d.Get("json"), ",")
	return key
}

// check writes the check of v, which is the field d or an element of it. A list takes the first bound, and leaves the rest to its elements.
func (f *file) check(d field, t types.Type, v string, bounds []string) {
	bound := map[string]string{
		"time.Time": "instant", "time.Duration": "duration", "run.ID": "id", "map[string]any": "unknown",
		"job.Job": "definition", "job.Need": "need", "job.Excluded": "excluded",
	}[typeName(t)]
	if len(bounds) > 0 {
		bound = bounds[0]
	}
	method, _, _ := types.LookupFieldOrMethod(f.lookup("topic.bounds"), true, f.packages["topic"].Types, bound)
	_, isPointer := t.(*types.Pointer)
	_, isStruct := t.Underlying().(*types.Struct)
	switch {
	case isBasic(t, types.IsBoolean):
	case isPointer:
		f.eachElement(t, v, func(t types.Type, v string) { f.check(d, t, v, bounds) })
	case method != nil:
		f.line("b.%s(%q, %s)", bound, d.key(), f.argument(t, v, method))
	case isStruct:
		f.line("if b.err == nil {\nb.%s(%s)\nb.inside(%q)\n}", f.checker(t), address(v), d.key())
	case bound == "":
		f.fail(d, `has no bound. Add a tag such as bound:"word", bound:"count" or, for a list of texts, bound:"job.MaxHosts,maxWho"`)
	case isBasic(t, types.IsString):
		f.line("b.text(%q, string(%s), %s)", d.key(), v, bound)
	case isBasic(t, types.IsInteger):
		f.line("b.number(%q, int64(%s), 0, int64(%s))", d.key(), v, bound)
	case typeName(t.Underlying()) == "[]byte":
		f.line("b.length(%q, len(%s), %s)", d.key(), v, bound)
	default:
		f.line("b.length(%q, len(%s), %s)", d.key(), v, bound)
		isList := f.eachElement(t, v, func(t types.Type, v string) { f.check(d, t, v, bounds[1:]) })
		if !isList {
			f.fail(d, `needs a method of topic.bounds as its bound, such as bound:"params"`)
		}
	}
}

// argument returns v as the second parameter of a method needs it.
func (f *file) argument(t types.Type, v string, method types.Object) string {
	want := method.Type().(*types.Signature).Params().At(1).Type()
	if _, isPointer := want.(*types.Pointer); isPointer {
		return address(v)
	}
	if types.AssignableTo(t, want) {
		return v
	}
	return f.source(want) + "(" + v + ")"
}
