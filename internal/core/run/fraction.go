package run

import "hash/fnv"

// Fraction returns a hash of s in [0, 1). It stands in for a random number that must be the same on every scheduler.
func Fraction[T string | []byte](s T) float64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(s))
	return float64(h.Sum64()>>11) / (1 << 53)
}
