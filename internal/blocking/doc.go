// Package blocking gives a deadline to calls that cannot be interrupted, such as reading a file on a
// network share whose server is away. The caller goes on, and the call keeps its thread until it returns.
//
// The package must not import anything of Belfry.
package blocking
