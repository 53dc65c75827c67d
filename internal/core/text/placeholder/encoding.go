package placeholder

import (
	"encoding/json/jsontext"
	"errors"
	"html"
	"net/url"
	"strings"
)

// Encoding writes a value so that it stays text in its place.
type Encoding func(value string) string

// Plain is the Encoding of a place without syntax.
func Plain(value string) string { return value }

// percent suits paths, queries and forms alike.
func percent(value string) string { return strings.ReplaceAll(url.QueryEscape(value), "+", "%20") }

func inJSONString(value string) string {
	quoted, _ := jsontext.AppendQuote(nil, value) // invalid UTF-8 is replaced
	return string(quoted[1 : len(quoted)-1])
}

// BodyEncoding returns the encoding for the placeholders of a body, by its type or else by its
// text. contentType may be empty. The error continues a sentence about the body.
func BodyEncoding(body, contentType string) (Encoding, error) {
	mediaType, _, _ := strings.Cut(strings.ToLower(contentType), ";")
	mediaType = strings.TrimSpace(mediaType)
	switch {
	case Count(body) == 0:
		return Plain, nil
	case mediaType == "application/x-www-form-urlencoded":
		return percent, nil
	case strings.HasSuffix(mediaType, "xml"), mediaType == "text/html":
		return html.EscapeString, nil
	case strings.HasSuffix(mediaType, "json"), looksLikeJSON(body):
		return inJSONString, checkJSON(body)
	case mediaType == "" && strings.HasPrefix(strings.TrimSpace(body), "<"):
		return html.EscapeString, nil
	case mediaType == "", mediaType == "text/plain":
		return Plain, nil
	}
	return nil, errors.New("has placeholders, which Belfry can only encode for JSON, XML, a form or text/plain")
}

// looksLikeJSON also recognises JSON that a placeholder without quotes has made invalid.
func looksLikeJSON(body string) bool {
	withNumbers := Fill(body, func(string) (string, bool) { return "0", true }, Plain)
	compact := strings.Join(strings.Fields(withNumbers), "")
	if strings.HasPrefix(strings.TrimLeft(compact, "["), `{"`) {
		return true
	}
	return strings.IndexAny(compact, `["`) == 0 && jsontext.Value(withNumbers).IsValid()
}

// checkJSON returns an error unless all placeholders are in string values.
func checkJSON(body string) error {
	if !jsontext.Value(body).IsValid() {
		return errors.New(`is not valid JSON; a placeholder needs quotes, as in {"id": "{run_id}"}`)
	}
	decoder := jsontext.NewDecoder(strings.NewReader(body))
	for token, err := decoder.ReadToken(); err == nil; token, err = decoder.ReadToken() {
		within, position := decoder.StackIndex(decoder.StackDepth())
		isKey := within == '{' && position%2 == 1
		if isKey && Count(token.String()) > 0 {
			return errors.New("has a placeholder in a key, where its value could replace another field")
		}
	}
	return nil
}
