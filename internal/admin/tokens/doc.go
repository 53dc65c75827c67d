// Package tokens reads, creates, rotates and revokes the tokens of the API, which are records of the access topic.
//
// That topic has no transactions, so a rotation and a revocation can race. Set and Writer.RotateToken together make sure
// that a revoked token stays revoked.
package tokens
