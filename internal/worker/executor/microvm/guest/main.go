//go:build linux

// Command guest is the init of Belfry's virtual machines: the first process,
// which runs one command for the worker outside and reports how it ended. The
// worker carries it: `make guest` builds it into the package above.
//
// It must stay small, since each machine loads it: of Belfry it may import only
// wire and lookup.
package main

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/worker/executor/microvm/wire"
)

// patience bounds every wait for a device.
const patience = 10 * time.Second

func main() {
	if os.Getpid() != 1 {
		fmt.Println("ready") // the command of a machine without an image
		return
	}
	if err := work(); err != nil {
		fmt.Println(wire.InitSays, err) // the console's last lines are in the worker's error
	}
	// Without a reset the machine would halt, and its process outside live on.
	_ = unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART)
}

// work runs the one command of this machine. When it returns, the machine is of
// no more use.
func work() error {
	if err := mountKernel(); err != nil {
		return err
	}
	if err := loadModules("/modules"); err != nil {
		return err
	}
	link, err := openLink(os.Getenv("BELFRY_LINK"))
	if err != nil {
		return err
	}
	conn := wire.NewConn(link, wire.MaxToGuest)
	if err := conn.Write(wire.Hello, nil); err != nil {
		return fmt.Errorf("greeting the worker: %w", err)
	}
	frame, err := conn.Read()
	if err != nil || frame.Kind != wire.Start {
		return fmt.Errorf("waiting for a command: kind %d, %w", frame.Kind, err)
	}
	var c wire.Command
	if err := wire.Unmarshal(frame.Payload, &c); err != nil {
		return fmt.Errorf("reading the command: %w", err)
	}
	p, err := start(&c)
	if err != nil {
		if err := conn.Write(wire.Refused, []byte(err.Error())); err != nil {
			return err
		}
		dismissed(conn)
		return nil
	}
	if err := conn.Write(wire.Started, nil); err != nil {
		return err
	}
	go p.obey(conn)
	ended := p.attend(conn)
	if c.OutputFile != "" {
		readOutputFile(&c, &ended)
	}
	if c.StepReport != "" {
		readStepReport(&c, &ended)
	}
	end, err := wire.Marshal(ended)
	if err != nil {
		return err
	}
	if err := conn.Write(wire.Ended, end); err != nil {
		return err
	}
	select {} // obey notices when the worker is gone; mostly it ends the machine first
}

// dismissed waits until the worker is gone.
func dismissed(conn *wire.Conn) {
	for {
		if _, err := conn.Read(); err != nil {
			return
		}
	}
}
