// Package host describes the hosts that have joined an installation: their records in the access
// topic, the join files that they hold, and the certificates in those.
//
// There is no certificate authority. A join file contains the fingerprint of the listener's key, and a
// host's record that of the host's. So the record alone decides whether, and until when,
// a host gets in.
//
// The package is pure, and must only import other packages of core.
package host
