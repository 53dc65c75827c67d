// Package schema creates and opens the history file, and runs statements on it. It must not import
// the other packages of the history.
//
// The SQL files of this package have all tables, and describe them. NNN_*.sql are the migrations, and
// PRAGMA user_version is the number of those applied. Released migrations never change. A release
// rebuilds a file that has a higher number than it knows, and loses what Kafka has deleted.
// So what earlier releases can do without goes into additions.sql.
package schema
