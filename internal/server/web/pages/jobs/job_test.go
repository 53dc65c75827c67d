package jobs

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCommandsAsPeopleWriteThem(t *testing.T) {
	require.Equal(t, "make x | tee y", commandLine([]string{"/bin/sh", "-c", "make x | tee y"}))
	require.Equal(t, `/bin/echo 'a b' '' 'it'\''s'`, commandLine([]string{"/bin/echo", "a b", "", "it's"}))
}
