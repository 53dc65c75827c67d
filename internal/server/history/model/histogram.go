package model

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// growth is the ratio between the limits of adjacent buckets. Quantiles are
// therefore too high by at most this factor.
const growth = 1.1

// Histogram counts durations by bucket. Bucket n contains durations of more
// than growth^(n-1) ms and at most growth^n ms, and bucket 0 also all shorter
// ones.
type Histogram map[int64]int64

func bucketOf(d time.Duration) int64 {
	ms := float64(d) / float64(time.Millisecond)
	if ms <= 1 {
		return 0
	}
	return int64(math.Ceil(math.Log(ms)/math.Log(growth) - 1e-9))
}

// Add counts a duration n times. n may be negative.
func (h *Histogram) Add(d time.Duration, n int64) { h.addTo(bucketOf(d), n) }

// addTo adds n to a bucket. The histogram may be nil.
func (h *Histogram) addTo(bucket, n int64) {
	if *h == nil {
		*h = Histogram{}
	}
	(*h)[bucket] += n
	if (*h)[bucket] == 0 {
		delete(*h, bucket)
	}
}

func (h *Histogram) merge(other Histogram) {
	for bucket, n := range other {
		h.addTo(bucket, n)
	}
}

// Quantile returns the duration that the given share of values does not exceed,
// or 0 without values.
func (h Histogram) Quantile(share float64) time.Duration {
	var all int64
	for _, n := range h {
		all += n
	}
	rank := RankOf(share, int(all))
	for _, b := range slices.Sorted(maps.Keys(h)) {
		if rank -= int(h[b]); rank < 0 {
			return time.Duration(math.Pow(growth, float64(b)) * float64(time.Millisecond))
		}
	}
	return 0
}

// RankOf returns the index of a quantile in a sorted list.
func RankOf(share float64, n int) int {
	return max(0, int(math.Ceil(share*float64(n)))-1)
}

// PackHistogram encodes a histogram for the table hours.
func PackHistogram(h Histogram) []byte {
	w := &encoder{b: make([]byte, 0, 4*len(h)+1)}
	w.b = append(w.b, packVersion)
	for _, b := range slices.Sorted(maps.Keys(h)) {
		w.number(b)
		w.number(h[b])
	}
	return w.b
}

// AddPacked adds the counts that PackHistogram has encoded.
func (h *Histogram) AddPacked(body []byte) error {
	if len(body) == 0 || body[0] != packVersion {
		return schema.ErrBadBody
	}
	r := &decoder{b: body[1:]}
	for len(r.b) > 0 {
		bucket := r.number()
		h.addTo(bucket, r.number())
	}
	if r.bad {
		return schema.ErrBadBody
	}
	return nil
}
