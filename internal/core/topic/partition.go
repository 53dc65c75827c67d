package topic

import (
	"cmp"
	"strconv"
)

// Partition returns the partition of key among n. It agrees with Kafka's
// default partitioner (murmur2), so clients in other languages find the same
// shard.
func Partition(key string, n int32) int32 {
	return int32(murmur2([]byte(key))&0x7fffffff) % n
}

// KeyOfShard returns a key for a request to a whole shard, among n. No job can have it as its name.
func KeyOfShard(shard, n int32) string {
	for i := 0; ; i++ {
		if key := "~shard/" + strconv.Itoa(i); Partition(key, n) == shard {
			return key
		}
	}
}

// ControlPartition returns the partition of control, among n, that the workers
// of a cluster read. Records without a cluster come from a release that had a
// single partition.
func ControlPartition(cluster string, n int32) int32 {
	return Partition(cmp.Or(cluster, DefaultCluster), n)
}

// murmur2 is the 32-bit MurmurHash2 with Kafka's seed.
func murmur2(data []byte) uint32 {
	const (
		seed uint32 = 0x9747b28c
		m    uint32 = 0x5bd1e995
		r           = 24
	)
	h := seed ^ uint32(len(data))
	for len(data) >= 4 {
		k := uint32(data[0]) | uint32(data[1])<<8 | uint32(data[2])<<16 | uint32(data[3])<<24
		data = data[4:]
		k *= m
		k ^= k >> r
		k *= m
		h *= m
		h ^= k
	}
	switch len(data) {
	case 3:
		h ^= uint32(data[2]) << 16
		fallthrough
	case 2:
		h ^= uint32(data[1]) << 8
		fallthrough
	case 1:
		h ^= uint32(data[0])
		h *= m
	}
	h ^= h >> 13
	h *= m
	h ^= h >> 15
	return h
}
