package compat

import "testing"

// TestRollback has this tree's binary store one of everything, goes back to the
// last release, and forward again.
func TestRollback(t *testing.T) {
	t.Parallel()
	eachStop(t, Latest().Commit, func(t *testing.T, stop func(*cluster)) {
		old, c := released(t, Latest()), newStore(t)
		f := newFixture(c, current())
		for _, v := range []version{old, current()} {
			stop(c)
			c.start(v)
			f.verify()
		}
		f.finish()
	})
}
