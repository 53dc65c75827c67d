// Package process contains what all parts of one worker have in common: its settings, and the services that
// are safe for concurrent use. It has no logic of its own.
package process
