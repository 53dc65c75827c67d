// Package microvm runs each command in a virtual machine of its own, which is
// made for it and ends with it.
//
// A machine is a process of the host: Firecracker or QEMU, started like any
// command, by package exec, whose keeper sees to it that none outlives the
// worker. It gets a kernel, the init of package guest, and the files of an OCI
// image, read-only, which all machines share. What the command writes to files
// goes to the machine's memory. There is no network.
//
// The guest dials the worker: on a virtio port (QEMU) or by vsock
// (Firecracker), both of which end in a unix socket that the worker listens on.
// Package wire defines the protocol. The worker takes only the command's output,
// its end and its output file from a guest.
//
// Run returns the same outcomes as that of package exec. In addition, a machine
// may fail to boot, which is a start failure, or die, after which the run is lost.
//
// A killed worker leaves a folder of sockets and settings. The next executor of
// its name removes it.
package microvm
