// Package acl says which rights each role needs in Kafka, and manages ACLs and SCRAM users.
package acl
