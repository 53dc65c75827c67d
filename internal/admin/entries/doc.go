// Package entries lists the records of the audit log and of the topic of notices, which share their filter and their pages.
// It also puts audit records into words. Package change writes them.
package entries
