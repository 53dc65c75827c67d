// Package cgroup reads what Linux says about the memory and the processors of this process: the limits and the usage of its
// control group, and the memory pressure. Where the files are missing, as on macOS, all values are 0.
//
// It changes no control group, and must not import other packages of Belfry.
package cgroup
