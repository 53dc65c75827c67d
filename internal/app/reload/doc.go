// Package reload keeps a value that is read from files, such as a certificate, up to date while a process runs.
// Files that are renewed every few weeks then need no restart. It knows nothing of the files' formats.
package reload
