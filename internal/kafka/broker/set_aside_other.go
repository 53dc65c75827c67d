//go:build !linux

package broker

import (
	"errors"
	"os"
)

func openUnnamed(string) (*os.File, error) { return nil, errors.ErrUnsupported }

func allocate(*os.File, int64) error { return errors.ErrUnsupported }

func allocateAhead(*os.File, int64) error { return errors.ErrUnsupported }

func linkUnnamed(*os.File, string) error { return errors.ErrUnsupported }

func rootReserve(string) uint64 { return 0 }

func rootUsesReserve(string, uint64) bool { return false }
