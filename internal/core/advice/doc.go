// Package advice has sentences that tell a user what to do. Each command in such a sentence is an
// Action, which the terminal prints and a page shows as a button, so the two cannot differ.
//
// The package is pure. It must never import a package of Belfry other than terminal.
package advice
