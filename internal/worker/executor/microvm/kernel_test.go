package microvm

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/stretchr/testify/require"
)

const program = "\x7fELF and more"

// bzImage returns packed as distributions ship kernels: behind one sector of
// setup and some code. As in arch/x86/boot/compressed/Makefile, the unpacked
// length follows every format but gzip.
func bzImage(packed []byte) []byte {
	const code = 100
	if !bytes.HasPrefix(packed, []byte("\x1f\x8b")) {
		packed = binary.LittleEndian.AppendUint32(slices.Clone(packed), uint32(len(program)))
	}
	image := make([]byte, 2*512+code)
	image[0x1f1] = 1
	copy(image[0x202:], "HdrS\x0f\x02")
	binary.LittleEndian.PutUint32(image[0x248:], code)
	binary.LittleEndian.PutUint32(image[0x24c:], uint32(len(packed)))
	return slices.Concat(image, packed, []byte("code"))
}

func packedBy(t *testing.T, w io.WriteCloser, buf *bytes.Buffer) []byte {
	t.Helper()
	_, err := io.WriteString(w, program)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return buf.Bytes()
}

// TestUnpackKernel: kernels of distributions are unpacked; what is none says so.
func TestUnpackKernel(t *testing.T) {
	var gz, zs, l4 bytes.Buffer
	zw, err := zstd.NewWriter(&zs)
	require.NoError(t, err)
	lw := lz4.NewWriter(&l4)
	require.NoError(t, lw.Apply(lz4.LegacyOption(true)))
	good := bzImage(packedBy(t, gzip.NewWriter(&gz), &gz))
	for name, tt := range map[string]struct {
		file []byte
		want string // of the error
	}{
		"unpacked":  {[]byte(program), ""},
		"gzip":      {good, ""},
		"zstd":      {bzImage(packedBy(t, zw, &zs)), ""},
		"lz4":       {bzImage(packedBy(t, lw, &l4)), ""},
		"xz":        {bzImage([]byte("\xfd7zXZ")), "use an uncompressed vmlinux"},
		"text":      {[]byte("#!/bin/sh"), "not an x86 Linux kernel"},
		"empty":     {nil, "not an x86 Linux kernel"},
		"cut off":   {good[:len(good)-10], "truncated"},
		"no kernel": {bzImage([]byte("\x1f\x8b garbage")), "kernel"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "vmlinuz")
			require.NoError(t, os.WriteFile(file, tt.file, 0o600))
			kernel, err := unpackKernel(file)
			if tt.want != "" {
				require.ErrorContains(t, err, tt.want)
				return
			}
			require.NoError(t, err)
			require.Equal(t, program, string(kernel))
		})
	}
}
