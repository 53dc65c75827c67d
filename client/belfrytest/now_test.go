package belfrytest

import (
	"testing"
	"time"
)

func TestNowFollowsAdvance(t *testing.T) {
	fake := New(t, nil)
	before := fake.Now()
	fake.Advance(time.Hour)
	if moved := fake.Now().Sub(before); moved < time.Hour {
		t.Errorf("the clock has moved by %s, want an hour", moved)
	}
}
