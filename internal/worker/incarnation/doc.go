// Package incarnation tells one process of a worker from the earlier and later ones with the same name. It
// chooses the incarnation number, notices a replacement, and keeps the file that proves a restart. It imports
// no other package of the worker.
package incarnation
