package run

import (
	"cmp"
	"slices"
)

// Claims is the part of a worker's heartbeat that lists its runs. A worker numbers
// the runs that it claims 1, 2, …, and starts again at 1 in each incarnation.
// It never uses a number twice, even if the claim failed.
type Claims struct {
	// Last is the highest number so far.
	Last int64 `json:"last" bound:"count"`
	// Held and Started are the numbers of the runs that the worker holds. Those
	// in Started have sent `starting`.
	Held    []Row `json:"held,omitempty" bound:"rows"`
	Started []Row `json:"started,omitempty" bound:"rows"`
	// Announced are the started runs whose `starting` is not yet acknowledged.
	// The heartbeat takes the place of the acknowledgement.
	Announced []Row `json:"announced,omitempty" bound:"rows"`
	// Unlisted is how many more runs the worker holds. If it is not 0, a number
	// that is missing from the lists may still be held.
	Unlisted int `json:"unlisted,omitzero" bound:"count"`
}

// Lacks reports whether the worker no longer holds the claim with the number:
// the number was given, all claims are listed, and this one is not among them.
func (c *Claims) Lacks(number int64) bool {
	return number <= c.Last && c.Unlisted == 0 && !within(c.Held, number) && !within(c.Started, number)
}

// Announces reports whether the heartbeat announces the start of the claim with the
// number.
func (c *Claims) Announces(number int64) bool { return within(c.Announced, number) }

// Count returns how many numbers the rows contain.
func Count(rows []Row) int {
	n := 0
	for _, r := range rows {
		n += int(r[1]-r[0]) + 1
	}
	return n
}

// Row is a range of numbers, given by the first and the last one.
type Row [2]int64

// Rows returns the numbers as rows: as few as possible, in ascending order. It
// sorts numbers.
func Rows(numbers []int64) []Row {
	slices.Sort(numbers)
	var all []Row
	for _, n := range numbers {
		if last := len(all) - 1; last >= 0 && n <= all[last][1]+1 {
			all[last][1] = n
			continue
		}
		all = append(all, Row{n, n})
	}
	return all
}

// within reports whether one of the rows, which must be in ascending order,
// contains the number.
func within(rows []Row, number int64) bool {
	i, _ := slices.BinarySearchFunc(rows, number, func(r Row, n int64) int { return cmp.Compare(r[1], n) })
	return i < len(rows) && rows[i][0] <= number
}
