// Package hostfiles gives the importer the files of a host, from a folder or from a tar archive,
// and packs those that the importer has looked at. It never unpacks an archive to disk.
package hostfiles
