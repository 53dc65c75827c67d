package firststart

import (
	"debug/elf"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestARM builds and runs the demo with qemu-user.
func TestARM(t *testing.T) {
	for _, c := range []struct {
		arch, emulator string
		machine        elf.Machine
	}{{"arm64", "qemu-aarch64", elf.EM_AARCH64}, {"arm", "qemu-arm", elf.EM_ARM}} {
		t.Run(c.arch, func(t *testing.T) {
			need(t, "arm", "unshare", c.emulator)
			dir := t.TempDir()
			term := terminal{dir: filepath.Join(dir, "belfry"), env: os.Environ(), enter: emulating(c.emulator, c.machine)}.
				with("GOARCH="+c.arch, "CGO_ENABLED=0", "MAKEFLAGS=", "XDG_STATE_HOME="+dir, "XDG_RUNTIME_DIR="+dir)
			unpack(t, term.dir, "022")
			if out, err := term.command(t.Context(), "true").CombinedOutput(); err != nil {
				t.Skipf("SKIPPED: a private binfmt_misc needs user namespaces and Linux 6.7: %s", out)
			}
			term.run(t, "make build")
			program, err := elf.Open(filepath.Join(term.dir, "bin", "belfry"))
			require.NoError(t, err)
			require.Equal(t, c.machine, program.Machine)
			require.NoError(t, program.Close())
			t.Run("first demo", term.demo)
			t.Run("second demo", term.demo)
		})
	}
}

// emulating returns a command under which the kernel hands a machine's programs to an emulator. Calling that
// directly would not do, because a worker starts its own program again. The rule only exists in a new user namespace.
func emulating(emulator string, machine elf.Machine) []string {
	const between = 14 // the bytes between the magic number and the machine
	zeros := strings.Repeat(`\x00`, between)
	rule := fmt.Sprintf(`:belfry:M::\x7fELF%s\x%02x\x00:\xff\xff\xff\xff%[1]s\xff\xff`, zeros, int(machine))
	const register = `mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
		printf '%s:%s:P' "$0" "$(command -v "$1")" >/proc/sys/fs/binfmt_misc/register
		shift; exec "$@"`
	return []string{"unshare", "--user", "--map-root-user", "--mount", "sh", "-ec", register, rule, emulator}
}
