// Package forms has the parts of forms that several groups of pages use: buttons, the question
// before a change, and the answer to a mistake.
//
// Package mutate checks the permissions of each change. Pages only leave out the buttons that the
// reader may not use.
//
// It must never import a group of pages.
package forms
