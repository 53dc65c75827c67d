// Package disk reads and writes the files of the embedded broker's data folder.
//
//   - Only its owner can use the folder, and it must not contain links (folder.go). Only one process can
//     use it (lock.go). One of a later release is refused before anything in it is changed (format.go).
//   - kfake's formats are in segment.go, statelog.go, topics.go and snapshot.go, and Belfry's own in marks.go.
//   - A Rewrite packs old segments into large compressed batches, and compacts them (rewrite.go, pack.go).
//     A Plan on disk lets the next start finish an interrupted one (plan.go).
//
// The package must not import kfake, or another package of the broker.
package disk
