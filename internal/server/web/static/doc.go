// Package static holds the style sheets, the scripts and the icon, and serves them. README.md says
// where each file comes from.
//
// It must never import a group of pages.
package static
