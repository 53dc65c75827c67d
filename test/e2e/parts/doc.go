// Package parts breaks every optional part of the four roles, and checks that the jobs go on.
package parts
