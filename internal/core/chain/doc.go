// Package chain plans the requests that run, backfill or repair jobs together, and says how far they have come.
//
// Make is the only planner: a dry run shows its result, and the real command sends it. The package
// is pure. Its caller reads the Facts that Spec.Reads names.
package chain
