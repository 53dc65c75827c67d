// Package render formats what commands print: tables for terminals and pipes, times, the
// progress line and the log. It escapes the control characters in texts that others chose.
package render
