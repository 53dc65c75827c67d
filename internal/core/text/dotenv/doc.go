// Package dotenv reads files of NAME=value lines. Unlike the usual libraries, it names the line of
// each error and quotes nothing, because errors are shown to people who may not read the file. It
// also keeps a # or a $ within a password.
//
// The package is pure, and imports only textfile.
package dotenv
