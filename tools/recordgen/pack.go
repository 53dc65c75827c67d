package main

import (
	"cmp"
	"go/types"
	"slices"
	"strings"
)

// A packed struct begins with one bit for each field that is not zero, and only has those fields.

func writePacking(f *file) {
	state := f.lookup("jobstate.JobState")
	f.busy(state)
	f.packer(state)
	f.unpacker(state)
}

func packedFields(t types.Type) []field {
	return slices.DeleteFunc(fieldsOf(t), func(d field) bool { return d.Get("pack") == "busy" || d.Get("pack") == "-" })
}

func hasBusyField(t types.Type) bool {
	_, isStruct := t.Underlying().(*types.Struct)
	return isStruct && slices.ContainsFunc(fieldsOf(t), func(d field) bool { return d.Get("pack") == "busy" })
}

// busy returns the function that reports whether a struct has a field that is not packed.
func (f *file) busy(t types.Type) string {
	return f.function("busy", t, "%s(v *%s) bool", func() {
		const busyIf = "if %s {\nreturn true\n}"
		inner := func(t types.Type, v string) { f.line(busyIf, f.busy(t)+"("+address(v)+")") }
		for _, d := range fieldsOf(t) {
			switch v := "v." + d.Name(); {
			case d.Get("pack") == "busy":
				f.line(busyIf, f.isSet(d.Type(), v))
			case !contains(d.Type(), hasBusyField):
			case isReference(d.Type()):
				f.eachElement(d.Type(), v, inner)
			default:
				inner(d.Type(), v)
			}
		}
		f.line("return false")
	})
}

// isSet returns the condition that v is not zero or empty.
func (f *file) isSet(t types.Type, v string) string {
	if isTime(t) {
		return "!" + v + ".IsZero()"
	}
	switch t.Underlying().(type) {
	case *types.Slice, *types.Map:
		return "len(" + v + ") > 0"
	case *types.Struct:
		var parts []string
		for _, d := range fieldsOf(t) {
			parts = append(parts, f.isSet(d.Type(), v+"."+d.Name()))
		}
		return strings.Join(parts, " ||\n")
	}
	return v + " != " + f.zero(t)
}

func (f *file) packer(t types.Type) string {
	return f.function("pack", t, "(p *packer) %s(v *%s)", func() {
		f.line("var set uint64")
		for i, d := range packedFields(t) {
			f.line("if %s {\nset |= 1 << %d\n}", f.isSet(d.Type(), "v."+d.Name()), i)
		}
		f.line("p.bits(set)")
		for i, d := range packedFields(t) {
			if !isBasic(d.Type(), types.IsBoolean) {
				f.line("if set&(1<<%d) != 0 {", i)
				f.pack(d, d.Type(), "v."+d.Name())
				f.line("}")
			}
		}
	})
}

func (f *file) unpacker(t types.Type) string {
	return f.function("unpack", t, "(u *unpacker) %s(v *%s)", func() {
		f.line("set := u.bits()")
		for i, d := range packedFields(t) {
			f.line("if set&(1<<%d) != 0 {", i)
			f.unpack(d, d.Type(), "v."+d.Name())
			f.line("}")
		}
	})
}

// primitive returns the method of store.packer for a type, and the type of its argument. It returns "" for a composite type.
func primitive(d field, t types.Type) (method, argument string) {
	own := map[string]string{"time.Time": "time", "time.Duration": "duration", "run.ID": "id", "run.State": "state"}[typeName(t)]
	switch {
	case own != "":
		return own, typeName(t)
	case isBasic(t, types.IsString):
		return cmp.Or(d.Get("pack"), "text"), "string"
	case isBasic(t, types.IsInteger):
		return "int", "int64"
	}
	return "", ""
}

func (f *file) pack(d field, t types.Type, v string) {
	if method, argument := primitive(d, t); method != "" {
		f.line("p.%s(%s(%s))", method, argument, v)
		return
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		f.line("p.%s(%s)", f.packer(t), address(v))
	case *types.Pointer:
		f.pack(d, u.Elem(), "*"+v)
	case *types.Slice:
		f.line("p.int(int64(len(%s)))", v)
		f.eachElement(t, v, func(t types.Type, v string) { f.pack(d, t, v) })
	default:
		f.fail(d, `cannot be packed. Add pack:"busy"`)
	}
}

func (f *file) unpack(d field, t types.Type, v string) {
	if method, _ := primitive(d, t); method != "" {
		f.line("%s = %s(u.%s())", v, f.source(t), method)
		return
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		f.line("u.%s(%s)", f.unpacker(t), address(v))
	case *types.Pointer:
		f.line("%s = new(%s)", v, f.source(u.Elem()))
		f.unpack(d, u.Elem(), "*"+v)
	case *types.Slice:
		f.line("%s = unpackList[%s](u)", v, f.source(u.Elem()))
		f.eachElement(t, v, func(t types.Type, v string) { f.unpack(d, t, v) })
	default: // its bit is its value
		f.line("%s = true", v)
	}
}
