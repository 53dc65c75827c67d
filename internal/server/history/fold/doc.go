// Package fold writes records into the history file. It must not import package read.
//
// Only package ledger folds runs: for the runs in a batch, a ledger is created
// (load), folded, and stored (events.go). The counts of a run only depend
// on its model.Columns. When a run changes, its old contribution is
// subtracted and its new one added.
package fold
