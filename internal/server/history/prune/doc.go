// Package prune removes what exceeds the limits of the history. It writes through a fold.Writer,
// and must not import package read.
package prune
