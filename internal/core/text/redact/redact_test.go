package redact_test

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/text/redact"
)

func TestWhatEncodersWriteIsMasked(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value := "k" + rapid.StringOfN(rapid.SampledFrom([]rune("a25u/+=%\\\"<& \tü🔑")), 2, 20, -1).Draw(t, "value") + "y"
		s := redact.New(value)
		for _, text := range []string{value, url.QueryEscape(value), url.PathEscape(value)} {
			require.Equal(t, "[***]", s.Mask("["+text+"]"))
			quoted, err := json.Marshal(text, jsontext.EscapeForHTML(true))
			require.NoError(t, err)
			require.Equal(t, `"***"`, s.Mask(string(quoted)))
			require.False(t, s.In(text[:len(text)-1]))
		}
	})
}

func TestTwoLayersOfEscapesAreMasked(t *testing.T) {
	const value = `s3/t+"ü 9`
	for _, text := range []string{`s3/t+\\\"\\u00fc 9`, `s3\\\/t+\\\"\\u00fc 9`, url.QueryEscape(url.QueryEscape(value))} {
		require.Equal(t, "***", redact.New(value).Mask(text))
	}
}
