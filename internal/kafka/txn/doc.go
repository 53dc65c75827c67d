// Package txn writes records in transactions. It does not know the meaning of records.
package txn
