// Package model has what the history's rows contain, how that is encoded, and the rules that derive it
// from runs. Folding, reading and pruning share it. It must not import them, and writes nothing.
package model
