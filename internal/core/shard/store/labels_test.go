package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// A scheduler decodes the next definition into the same map.
func TestASignedJobKeepsLabelsOfItsOwn(t *testing.T) {
	j := job.Job{Signature: "any", Labels: map[string]string{"team": "a"}}
	kept := new(Rules(&j))
	clear(j.Labels)
	require.Equal(t, map[string]string{"team": "a"}, kept.Labels)
}
