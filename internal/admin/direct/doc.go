// Package direct implements the interfaces of package admin directly on Kafka, without a server. It has no logic of its own:
// Reader passes each question to the package of its noun, and Writers wires the writers of all nouns for a principal.
//
// Each of those writers checks the principal's role and scope, so callers cannot forget to do so. Reader checks nothing: a
// server must hide what its caller may not see.
package direct
