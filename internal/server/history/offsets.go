package history

import (
	"context"
	"errors"
)

// OffsetsIn is like DB.Offsets, for what is written in the file at path, which a server has open. The
// cleaner of the embedded broker deletes no records beyond them.
func OffsetsIn(ctx context.Context, path string) (map[string]map[int32]int64, error) {
	read, err := connect(path, 1, "query_only(1)")
	if err != nil {
		return nil, err
	}
	offsets := map[topicPartition]int64{}
	err = (&DB{file: &file{read: read}}).view(ctx, func(q *snapshot) error {
		return q.each(selectOffsets, nil, scanOffsetsInto(offsets))
	})
	return byTopic(offsets), errors.Join(err, read.Close())
}

const selectOffsets = "SELECT topic, partition, next FROM offsets"

// scanOffsetsInto returns the function that scans a row of selectOffsets.
func scanOffsetsInto(offsets map[topicPartition]int64) func(scan func(...any) error) error {
	return func(scan func(...any) error) error {
		var p topicPartition
		var next int64
		err := scan(&p.topic, &p.partition, &next)
		offsets[p] = next
		return err
	}
}

func byTopic(offsets map[topicPartition]int64) map[string]map[int32]int64 {
	all := map[string]map[int32]int64{}
	for p, next := range offsets {
		if all[p.topic] == nil {
			all[p.topic] = map[int32]int64{}
		}
		all[p.topic][p.partition] = next
	}
	return all
}
