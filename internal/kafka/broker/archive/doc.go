// Package archive writes backups of the embedded broker, and unpacks them into a data folder.
//
// Of the broker's packages, it imports only disk.
package archive
