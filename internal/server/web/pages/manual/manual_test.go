package manual

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestManualShowsDiagramsAsPictures(t *testing.T) {
	page, err := renderManual("jobs/a.md", []byte("```mermaid\nflowchart TD\n  a --> b\n```\n"))
	require.NoError(t, err)
	require.Regexp(t, `^<img src="/docs/web/diagram-\w+\.png" alt="flowchart TD\s+a --&gt; b`, page)
}
