package keeper

import (
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// commandOOMScore is the oom_score_adj of commands. It is the highest, so that the kernel kills even a small command
// before Belfry, whose death would end all of them. Among commands, the kernel chooses the largest.
const commandOOMScore = "1000"

// RaiseOOMScore is called right after a command has been started. Its later descendants inherit the score, and
// those that it already has get it here. Raising it needs no privileges, but fails for a setuid program.
func RaiseOOMScore(pid int) {
	number := strconv.Itoa(pid)
	fd, err := unix.Open("/proc/"+number+"/oom_score_adj", unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return
	}
	_, _ = unix.Write(fd, []byte(commandOOMScore))
	_ = unix.Close(fd)
	children, _ := os.ReadFile("/proc/" + number + "/task/" + number + "/children")
	for _, child := range numbers(strings.Fields(string(children))) {
		RaiseOOMScore(child)
	}
}
