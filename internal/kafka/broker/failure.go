package broker

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"syscall"
)

// ErrDiskFailed means that the broker has stopped after a failed write or sync.
var ErrDiskFailed = errors.New("the disk of the data folder has failed")

// errDiskFull takes its place if there was no space for the write.
var errDiskFull = errors.New("the disk of the data folder is full")

// diskFailure keeps the first failed write or sync. Linux drops the data of a failed sync and reports that
// only once, so a second sync would succeed without it. From then on the broker writes and answers
// nothing, and the next start repairs the folder as after a power cut.
type diskFailure struct {
	once   sync.Once
	failed chan struct{}
	cause  error
}

func (f *diskFailure) set(cause error) {
	f.once.Do(func() {
		what, remedy := ErrDiskFailed, "Check the disk"
		if lacksSpace(cause) { // the broker waits for space, but not once it has been told to stop
			what, remedy = errDiskFull, "Free some space"
		}
		// A wrapped errno would pass for an error of the network.
		f.cause = fmt.Errorf("%w: %s\nBelfry has stopped to protect its data. %s, then start it again. The start repairs the folder",
			what, cause.Error(), remedy)
		close(f.failed)
	})
}

// err returns nil until the disk has failed.
func (f *diskFailure) err() error {
	select {
	case <-f.failed:
		return f.cause
	default:
		return nil
	}
}

// check stops the broker if err is a failure of the disk. It returns err.
func (f *diskFailure) check(err error) error {
	if isDiskFailure(err) {
		f.set(err)
	}
	return err
}

// isDiskFailure reports whether err has a failed sync, or a change that has failed although nothing was in short supply.
func isDiskFailure(err error) bool {
	switch e := err.(type) { //nolint:errorlint // errors.As would only find the first of several
	case *fs.PathError:
		switch e.Op {
		case "sync", "truncate":
			return true
		case "write":
			return !lacksSpace(e)
		}
		return errors.Is(e, syscall.EROFS)
	case *os.LinkError:
		return !lacksSpace(e) && !errors.Is(e, fs.ErrNotExist)
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(e.Unwrap(), isDiskFailure)
	case interface{ Unwrap() error }:
		return isDiskFailure(e.Unwrap())
	}
	return false
}

func lacksSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

func lacksDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// Failed is closed when the broker has stopped because of its disk. Err then says why.
func (b *Broker) Failed() <-chan struct{} { return b.failure.failed }

// Err returns nil, or why the broker has stopped.
func (b *Broker) Err() error { return b.failure.err() }
