// Package status puts together the admin.Status of an installation. Each admin.Reader gathers a Survey in
// its own way, and Of does the rest, so that `belfry status`, the API and the overview say the same.
//
// It must never import HTTP packages or the history.
package status
