package microvm

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// VMM is a way to run virtual machines.
type VMM string

// Emulation is QEMU without the processor's help: some twenty times slower, for
// trying things out.
const (
	Firecracker VMM = "firecracker"
	QEMU        VMM = "qemu"
	Emulation   VMM = "emulation"
)

// program is the VMM's usual name.
func (v VMM) program() string {
	if v == Firecracker {
		return "firecracker"
	}
	return "qemu-system-x86_64"
}

// maxCPUs is the most processors that the VMM gives a machine. For more, QEMU needs an IOMMU.
func (v VMM) maxCPUs() int {
	if v == Firecracker {
		return 32
	}
	return 255
}

// job.Machine leaves the guest's kernel enough memory for one processor and smallMachine. It
// needs more for each further processor, and a share of further memory, for page structures,
// hash tables and the reserve of free pages.
const (
	smallMachine = 512 * job.MiB
	kernelPerCPU = 2 * job.MiB
	kernelShare  = 16
)

// size returns the machine for a run with these resources.
func (v VMM) size(r job.Resources) job.Machine {
	m := r.Machine()
	m.CPUs = min(m.CPUs, v.maxCPUs())
	m.Memory += max(m.Memory-smallMachine, 0)/kernelShare + job.Size(m.CPUs-1)*kernelPerCPU
	return m
}

// hardware is what a virtual machine consists of. Its files are absolute paths.
type hardware struct {
	kernel, initramfs string
	image             string // empty: there is no disk
	cpus              int
	memoryMiB         int64
}

// kernelArgs are for every guest: errors on the console, no waiting after a
// panic, and no bounce buffers, which take 64 MiB and which virtio does not use.
const kernelArgs = "console=ttyS0 loglevel=3 panic=-1 swiotlb=noforce "

const (
	// vsockPort is the port on which a Firecracker guest finds the worker.
	vsockPort = 1024
	// configFile is Firecracker's, in the machine's folder.
	configFile = "vm.json"
)

// socket is the name of the unix socket, in the machine's folder, that a guest
// reaches the worker by.
func (v VMM) socket() string {
	if v == Firecracker {
		return "vsock_" + strconv.Itoa(vsockPort)
	}
	return "guest"
}

// command returns the command line that runs a machine in its folder, and the
// contents of configFile, if it needs one.
func (v VMM) command(program string, h hardware) (args []string, config []byte, err error) {
	if v == Firecracker {
		config, err = firecrackerConfig(h)
		return []string{program, "--no-api", "--config-file", configFile}, config, err
	}
	return qemuCommand(program, h, v == Emulation), nil, nil
}

// The settings of a Firecracker machine, as its API describes them. It refuses
// fields that it does not know.
type (
	fcConfig struct {
		Boot    fcBoot    `json:"boot-source"`
		Drives  []fcDrive `json:"drives"`
		Machine fcMachine `json:"machine-config"`
		Vsock   fcVsock   `json:"vsock"`
	}
	fcBoot struct {
		Kernel string `json:"kernel_image_path"`
		Initrd string `json:"initrd_path"`
		Args   string `json:"boot_args"`
	}
	fcDrive struct {
		ID       string `json:"drive_id"`
		Path     string `json:"path_on_host"`
		Root     bool   `json:"is_root_device"`
		ReadOnly bool   `json:"is_read_only"`
	}
	fcMachine struct {
		CPUs      int   `json:"vcpu_count"`
		MemoryMiB int64 `json:"mem_size_mib"`
	}
	fcVsock struct {
		CID  int    `json:"guest_cid"`
		Path string `json:"uds_path"`
	}
)

func firecrackerConfig(h hardware) ([]byte, error) {
	c := fcConfig{
		Boot: fcBoot{
			Kernel: h.kernel, Initrd: h.initramfs,
			Args: kernelArgs + "reboot=k i8042.noaux i8042.nomux i8042.dumbkbd BELFRY_LINK=vsock:" + strconv.Itoa(vsockPort),
		},
		Drives:  []fcDrive{},
		Machine: fcMachine{CPUs: h.cpus, MemoryMiB: h.memoryMiB},
		Vsock:   fcVsock{CID: 3, Path: "vsock"}, // the least that a guest may have
	}
	if h.image != "" {
		c.Drives = append(c.Drives, fcDrive{ID: "image", Path: h.image, ReadOnly: true})
	}
	return json.Marshal(c, jsontext.WithIndent("  "))
}

func qemuCommand(program string, h hardware, emulated bool) []string {
	kernel := kernelArgs + "reboot=t BELFRY_LINK=port:belfry"
	accel, cpu := "kvm", "host"
	if emulated {
		accel, cpu = "tcg", "max"
		kernel += clockHint()
	}
	args := []string{
		program, "-machine", "microvm", "-accel", accel, "-cpu", cpu,
		"-smp", strconv.Itoa(h.cpus), "-m", strconv.FormatInt(h.memoryMiB, 10),
		"-nodefaults", "-no-user-config", "-no-reboot", "-display", "none", "-serial", "stdio",
		"-sandbox", "on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny",
		"-kernel", h.kernel, "-initrd", h.initramfs, "-append", kernel,
		"-device", "virtio-serial-device",
		"-chardev", "socket,id=worker,path=" + QEMU.socket(),
		"-device", "virtserialport,chardev=worker,name=belfry",
	}
	if h.image != "" {
		// A comma in a value is written twice.
		file := strings.ReplaceAll(h.image, ",", ",,")
		args = append(args,
			"-drive", "id=image,if=none,format=raw,readonly=on,file="+file, "-device", "virtio-blk-device,drive=image")
	}
	return args
}

// clockHint tells the kernel how fast its clock ticks, which it cannot find out
// on an emulated microvm machine: that has the host's.
func clockHint() string {
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(info)) {
		name, value, _ := strings.Cut(line, ":")
		if strings.TrimSpace(name) != "cpu MHz" {
			continue
		}
		if mhz, err := strconv.ParseFloat(strings.TrimSpace(value), 64); err == nil {
			return fmt.Sprintf(" tsc_early_khz=%.0f", mhz*1000)
		}
	}
	return ""
}
