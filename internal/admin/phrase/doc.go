// Package phrase has the pieces of text that several packages put into sentences, such as counts and lists of names. It also
// matches the words of a search.
package phrase
