package jobsource

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// ReadFile returns the contents of a regular file, up to most bytes. It refuses
// pipes, devices, sockets and folders without opening them, because opening them
// can block or have side effects. It stops reading when ctx ends.
func ReadFile(ctx context.Context, name string, most int64) ([]byte, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	if err := checkFile(name, info, most); err != nil {
		return nil, err
	}
	// The name may refer to another file by now, so open it without blocking
	// and check again.
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	info, err = f.Stat()
	if err != nil {
		return nil, err
	}
	if err := checkFile(name, info, most); err != nil {
		return nil, err
	}
	var data bytes.Buffer
	data.Grow(int(info.Size()) + bytes.MinRead)
	const step = 1 << 20
	for {
		if err := ctx.Err(); err != nil {
			return nil, fmt.Errorf("reading %s: %w", name, err)
		}
		n, err := io.CopyN(&data, f, step)
		switch {
		case int64(data.Len()) > most: // it has grown
			return nil, tooLong(name, int64(data.Len()), most)
		case errors.Is(err, io.EOF), err == nil && n == 0:
			return data.Bytes(), nil
		case err != nil:
			return nil, fmt.Errorf("reading %s: %w", name, err)
		}
	}
}

// checkFile returns an error unless info describes a regular file that is no larger than most bytes. The error says
// what the file is instead, such as a pipe, whose reading could hang.
func checkFile(name string, info fs.FileInfo, most int64) error {
	var what string
	switch mode := info.Mode(); {
	case mode.IsRegular():
		if info.Size() > most {
			return tooLong(name, info.Size(), most)
		}
		return nil
	case mode.IsDir():
		what = "a folder"
	case mode&fs.ModeNamedPipe != 0:
		what = "a named pipe"
	case mode&fs.ModeSocket != 0:
		what = "a socket"
	case mode&fs.ModeDevice != 0:
		what = "a device"
	default:
		what = "not a regular file"
	}
	return fmt.Errorf("%s is %s; only regular files are read, and links to them", name, what)
}

// tooLong returns the error for a file that has size bytes where most are allowed, with both in MiB.
func tooLong(name string, size, most int64) error {
	return fmt.Errorf("%s is too large: %s, and the limit is %s", name, mebibytes(size), mebibytes(most))
}

// mebibytes formats a number of bytes for an error, such as "3 MiB". It rounds up, so that a file just above a limit
// does not seem to equal it.
func mebibytes(size int64) string { return fmt.Sprintf("%d MiB", (size+1<<20-1)>>20) }
