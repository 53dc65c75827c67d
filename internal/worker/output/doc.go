// Package output writes what commands print to the output topic, within the limits of the client's buffer and
// of each job's budget. It must not import the parts that call it.
package output
