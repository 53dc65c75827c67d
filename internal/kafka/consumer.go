package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Recreated reports whether a consumer has found that one of its topics was deleted, and perhaps
// created again. It reads nothing more of that topic until it is purged and added again.
func Recreated(fetches kgo.Fetches) bool {
	found := false
	fetches.EachError(func(_ string, _ int32, err error) {
		found = found || errors.Is(err, kerr.UnknownTopicID)
	})
	return found
}

// MayDropPartition reports whether the member of a group may have stopped reading a partition that it
// owns. It does so after an error of OffsetFetch, which looks like one of Fetch.
func MayDropPartition(e kgo.FetchError) bool {
	return e.Topic != "" && errors.As(e.Err, new(*kerr.Error))
}
