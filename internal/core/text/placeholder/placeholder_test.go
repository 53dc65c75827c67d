package placeholder

import (
	"encoding/json/v2"
	"encoding/xml"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func only(value string) Lookup {
	return func(name string) (string, bool) { return value, name == "v" }
}

func TestValuesStayText(t *testing.T) {
	pieces := rapid.SampledFrom(strings.Split("/ . .. ? # & = % + \" \\ \n {v} ü a @ < '", " "))
	rapid.Check(t, func(t *rapid.T) {
		value := strings.Join(rapid.SliceOf(pieces).Draw(t, "pieces"), "")
		fill := func(body, contentType string) string {
			encoding, err := BodyEncoding(body, contentType)
			require.NoError(t, err)
			return Fill(body, only(value), encoding)
		}
		var object map[string]string
		require.NoError(t, json.Unmarshal([]byte(fill(`{"a": "{v}"}`, "")), &object))
		require.Equal(t, map[string]string{"a": value}, object)

		form, err := url.ParseQuery(fill("a={v}", "application/x-www-form-urlencoded; charset=utf-8"))
		require.NoError(t, err)
		require.Equal(t, url.Values{"a": {value}}, form)

		var element string
		require.NoError(t, xml.Unmarshal([]byte(fill("<a>{v}</a>", "text/xml")), &element))
		require.Equal(t, value, element)

		address, err := FillURL("https://shop/orders/{v}/expire?a={v}", only(value))
		if err != nil {
			return
		}
		u, err := url.Parse(address)
		require.NoError(t, err)
		require.Equal(t, "/orders/"+value+"/expire", u.Path)
		require.Equal(t, 3, strings.Count(u.EscapedPath(), "/"))
		require.Equal(t, url.Values{"a": {value}}, u.Query())
	})
}

func TestNoValueLeavesItsFolder(t *testing.T) {
	for _, value := range []string{"", ".", "..", "/", "../admin", `a\..`, "..;x"} {
		_, err := FillURL("https://shop/orders/{v}/expire", only(value))
		require.ErrorContains(t, err, "another path", value)
	}
	_, err := FillURL("https://shop/orders/{v}{v}", only("."))
	require.Error(t, err)
	address, err := FillURL("https://{v}/a{v}?b={v}", only(".."))
	require.NoError(t, err)
	require.Equal(t, "https://{v}/a..?b=..", address)
}
