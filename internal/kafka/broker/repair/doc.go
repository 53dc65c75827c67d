// Package repair checks the embedded broker's data folder before a start, and repairs what a crash has left.
//
//   - kfake cuts a file at the first byte that it cannot read, and starts empty if meta.json is missing. So every
//     start calls Inspect first. Damage that no crash explains stops the start.
//   - Run completes interrupted transactions as a real coordinator would. If the commit had reached any
//     partition, the transaction is committed everywhere, with its group offsets. Otherwise it is aborted.
//   - It undoes the transactions of which a power cut has left only a part (rollback.go). For that, the running
//     broker writes a CommitLog.
//   - It cuts a file where the disk has lost an unsynced write (lost_writes.go), and removes the partial entries
//     that earlier releases left on a full disk (full_disk.go).
//
// Of the broker's packages, it imports only disk.
package repair
