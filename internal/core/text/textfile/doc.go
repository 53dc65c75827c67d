// Package textfile decodes files as editors and Windows save them: with a byte
// order mark, as UTF-16, with any line ends. Every reader of a file that people
// write goes through it.
//
// The package is pure: it opens no file itself. It imports no package of Belfry.
package textfile
