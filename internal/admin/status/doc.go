// Package status says how an installation is, as `belfry status`, the API and the overview show it. Each admin.Reader
// gathers a Survey in its own way, and Of turns that into a Status, so all say the same. Read gathers the survey from Kafka.
//
// It must never import HTTP packages or the history.
package status
