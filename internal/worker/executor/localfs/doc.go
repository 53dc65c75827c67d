// Package localfs tells programs on this machine's own disks from those on network shares. A process
// must not start the latter directly; keeper.Launcher says why.
//
// The package must not import anything of Belfry.
package localfs
