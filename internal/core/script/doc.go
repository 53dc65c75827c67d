// Package script reads the text that a command gives to a shell.
//
// [Find] locates that text among the arguments, and [Parse] reads it. Lints ask the [Script] for its words, its
// background commands and the syntax that only bash has. Executors call [Script.Mark], which adds the reports of
// failed steps.
//
// # Steps
//
// A shell only returns the exit code of its last command, so it hides the failure of "pg_dump | gzip". The options
// -e and pipefail would show it, but they also change which commands run. A marked script runs the same commands
// as the original, with the same variables, files and exit code. It only adds one thing: the first step that fails
// without being handled writes its number and its exit code to a file. The one exception is a last "| grep -v",
// whose code 1 becomes 0.
//
// Marks never add a line, so the shell's messages keep their line numbers. They are not printed by set -x.
//
// The package must never import another package of Belfry.
package script
