package api

import (
	"bytes"
	"encoding"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"reflect"
	"strings"
)

// wrongType explains a decoding error about a value of the wrong JSON type, without naming Go's types.
// path is that of the field below the JSON pointer root, such as command.1. It is empty for other errors.
// text is what was decoded, or nil. It is needed for durations, whose errors lack the JSON type.
func wrongType(err error, text []byte, root string) (path, message string) {
	wrong, ok := errors.AsType[*json.SemanticError](err)
	if !ok || wrong.GoType == nil {
		return "", ""
	}
	pointer, isField := strings.CutPrefix(string(wrong.JSONPointer), root+"/")
	want := jsonTypeFor(wrong.GoType)
	got := jsonTypeOf(wrong.JSONKind)
	if got == "" {
		got = jsonTypeOf(kindAt(text, wrong.JSONPointer))
	}
	if !isField || want == "" || got == "" || want == got {
		return "", ""
	}
	return strings.ReplaceAll(pointer, "/", "."), "must be " + want + ", not " + got
}

// kindAt returns the kind of the value at a pointer, or 0.
func kindAt(text []byte, pointer jsontext.Pointer) jsontext.Kind {
	dec := jsontext.NewDecoder(bytes.NewReader(text))
	for {
		token, err := dec.ReadToken()
		if err != nil {
			return 0
		}
		parent, length := dec.StackIndex(dec.StackDepth())
		isName := parent == '{' && length%2 == 1
		if !isName && dec.StackPointer() == pointer {
			return token.Kind()
		}
	}
}

// jsonTypeFor names the JSON type that t is decoded from, or returns "".
func jsonTypeFor(t reflect.Type) string {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	isText := reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
	isBytes := t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
	switch kind, zero := t.Kind(), reflect.Zero(t); {
	case isText, isBytes, kind == reflect.String:
		return "a string"
	case kind == reflect.Bool:
		return "a boolean"
	case zero.CanInt(), zero.CanUint(), zero.CanFloat():
		return "a number"
	case kind == reflect.Slice:
		return "an array"
	case kind == reflect.Map, kind == reflect.Struct:
		return "an object"
	}
	return ""
}

// jsonTypeOf names the type of a JSON value, or returns "".
func jsonTypeOf(kind jsontext.Kind) string {
	return map[jsontext.Kind]string{'"': "a string", 't': "a boolean", 'f': "a boolean", '0': "a number", '[': "an array", '{': "an object"}[kind]
}
