package history

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

// growth is the ratio between the limits of adjacent buckets. Quantiles are
// therefore too high by at most this factor.
const growth = 1.1

// histogram counts durations by bucket. Bucket n contains durations of more
// than growth^(n-1) ms and at most growth^n ms, and bucket 0 also all shorter
// ones.
type histogram map[int64]int64

func bucketOf(d time.Duration) int64 {
	ms := float64(d) / float64(time.Millisecond)
	if ms <= 1 {
		return 0
	}
	return int64(math.Ceil(math.Log(ms)/math.Log(growth) - 1e-9))
}

func (h histogram) add(d time.Duration, n int64) {
	b := bucketOf(d)
	if h[b] += n; h[b] == 0 {
		delete(h, b)
	}
}

// with returns h, which may be nil, with n more in a bucket.
func (h histogram) with(bucket, n int64) histogram {
	if h == nil {
		h = histogram{}
	}
	h[bucket] += n
	if h[bucket] == 0 {
		delete(h, bucket)
	}
	return h
}

func (h histogram) merge(other histogram) {
	for b, n := range other {
		if h[b] += n; h[b] == 0 {
			delete(h, b)
		}
	}
}

// quantile returns the duration that the given share of values does not exceed,
// or 0 without values.
func (h histogram) quantile(share float64) time.Duration {
	var all int64
	for _, n := range h {
		all += n
	}
	rank := rankOf(share, int(all))
	for _, b := range slices.Sorted(maps.Keys(h)) {
		if rank -= int(h[b]); rank < 0 {
			return time.Duration(math.Pow(growth, float64(b)) * float64(time.Millisecond))
		}
	}
	return 0
}

// quantile returns the duration that the given share of values does not exceed,
// or 0 without values. It sorts them.
func quantile(all []time.Duration, share float64) time.Duration {
	if len(all) == 0 {
		return 0
	}
	slices.SortFunc(all, cmp.Compare[time.Duration])
	return all[rankOf(share, len(all))]
}

// rankOf returns the index of a quantile in a sorted list.
func rankOf(share float64, n int) int {
	return max(0, int(math.Ceil(share*float64(n)))-1)
}

func packHistogram(h histogram) []byte {
	w := &encoder{b: make([]byte, 0, 4*len(h)+1)}
	w.b = append(w.b, packVersion)
	for _, b := range slices.Sorted(maps.Keys(h)) {
		w.number(b)
		w.number(h[b])
	}
	return w.b
}

func unpackHistogram(body []byte) (histogram, error) {
	if len(body) == 0 || body[0] != packVersion {
		return nil, errPacked
	}
	r, h := &decoder{b: body[1:]}, histogram{}
	for len(r.b) > 0 {
		b := r.number()
		h[b] = r.number()
	}
	if r.bad {
		return nil, errPacked
	}
	return h, nil
}
