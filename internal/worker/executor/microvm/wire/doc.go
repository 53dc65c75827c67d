// Package wire is the protocol between a worker and the init of its virtual
// machines: frames on a stream.
//
//	guest -> worker   Hello    the machine is up; the first frame
//	worker -> guest   Start    the command, as JSON (Command)
//	guest -> worker   Started  it runs; or Refused, with the reason as text
//	worker -> guest   Terminate, Kill
//	guest -> worker   Stdout, Stderr  what the command writes
//	guest -> worker   Alive    a heartbeat, while the command runs
//	guest -> worker   Ended    how it ended, as JSON (End); the last frame
//
// A frame is its kind (1 byte), the length of its payload (4 bytes, big
// endian) and the payload. Both sides come from one build, so the protocol has
// no version. The worker trusts nothing that a guest says: Dialog refuses
// frames out of turn, and a Conn frames that are too long.
//
// The package must never import anything of Belfry, nor what is large: the
// guest's init is made of it.
package wire
