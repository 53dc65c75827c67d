// Package ownership contains the rules by which the owner of a shard resumes from the shard's record, keeps that
// record up to date, and marks a clean stop. The scheduler and the simulator both use it, and each does its
// own reading, writing and waiting. It is pure, and must not import either of them.
package ownership
