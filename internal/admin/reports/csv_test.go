package reports

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNamesStayTextInASpreadsheet(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "etl/load": "etl/load", "Ärzte": "Ärzte",
		"=1+1": "'=1+1", "+1": "'+1", "-1": "'-1", "@SUM(A1)": "'@SUM(A1)",
		"007": "'007", "2026-12": "'2026-12", "a;=1": "a;'=1",
	} {
		require.Equal(t, want, spreadsheetText(text))
	}
	require.Equal(t, "' =1", spreadsheetText(" =1"))
}
