package microvm

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

const (
	// maxKernel bounds an unpacked kernel, in bytes.
	maxKernel = 512 << 20
	gzipMagic = "\x1f\x8b"
)

// unpackKernel returns the kernel in file as an ELF program, which is how
// Firecracker wants it and what boots fastest: distributions ship it packed
// behind code of its own (the "bzImage" of the x86 boot protocol).
func unpackKernel(file string) ([]byte, error) {
	image, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("reading the virtual machines' kernel: %w", err)
	}
	if bytes.HasPrefix(image, []byte("\x7fELF")) {
		return image, nil
	}
	packed, err := payload(image)
	if err != nil {
		return nil, fmt.Errorf("the virtual machines' kernel %s: %w", file, err)
	}
	var r io.Reader
	switch {
	case bytes.HasPrefix(packed, []byte(gzipMagic)):
		r, err = gzip.NewReader(bytes.NewReader(packed))
	case bytes.HasPrefix(packed, []byte("\x28\xb5\x2f\xfd")):
		r, err = zstd.NewReader(bytes.NewReader(packed), zstd.WithDecoderMaxMemory(maxKernel))
	case bytes.HasPrefix(packed, []byte("\x02\x21\x4c\x18")):
		r = lz4.NewReader(bytes.NewReader(packed))
	default:
		err = errors.New("unsupported compression (not gzip, zstd or lz4): use an uncompressed vmlinux")
	}
	if err != nil {
		return nil, fmt.Errorf("the virtual machines' kernel %s: %w", file, err)
	}
	kernel, err := io.ReadAll(io.LimitReader(r, maxKernel))
	if err != nil {
		return nil, fmt.Errorf("unpacking the virtual machines' kernel %s: %w", file, err)
	}
	if !bytes.HasPrefix(kernel, []byte("\x7fELF")) {
		return nil, fmt.Errorf("unpacking the virtual machines' kernel %s: no executable found", file)
	}
	return kernel, nil
}

// payload returns the packed kernel in a bzImage. The offsets are those of the
// x86 boot protocol, 2.08 or later.
func payload(image []byte) ([]byte, error) {
	const header = 0x250
	if len(image) < header || string(image[0x202:0x206]) != "HdrS" || binary.LittleEndian.Uint16(image[0x206:]) < 0x208 {
		return nil, errors.New("not an x86 Linux kernel")
	}
	sectors := uint64(image[0x1f1])
	begin := (sectors+1)*512 + uint64(binary.LittleEndian.Uint32(image[0x248:]))
	end := begin + uint64(binary.LittleEndian.Uint32(image[0x24c:]))
	if end > uint64(len(image)) || begin+4 > end {
		return nil, errors.New("the file is truncated")
	}
	// The last 4 bytes are the unpacked length. They are part of a gzip stream; to all other
	// formats, the kernel's build appends them.
	if !bytes.HasPrefix(image[begin:], []byte(gzipMagic)) {
		end -= 4
	}
	return image[begin:end], nil
}
