// Package auditlog lists the records of the audit log, and puts them into words. Package change writes them. Package notices
// lists its topic with the same filter and pages.
//
// It also hides the output that users have deleted. Kafka cannot remove single records, so the audit record of a deletion
// is the deletion. Every reader of output, runs, dead letters and notices must apply the Deletions.
package auditlog
