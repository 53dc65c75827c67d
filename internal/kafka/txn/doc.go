// Package txn writes records in transactions. It does not know the meaning of records.
//
// A transaction ends with an Outcome, which may be Unknown: an error does not show that Kafka has
// not committed. Producer and Session refuse the next transaction whenever the last one could
// still affect it. The caller then opens a new one, which gets a new epoch, and reads what the
// log says.
package txn
