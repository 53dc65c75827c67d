// Package system has the pages about the installation: workers, hosts, Kafka, notices, the audit
// log, tokens and the login.
//
// It must never import another group of pages.
package system
