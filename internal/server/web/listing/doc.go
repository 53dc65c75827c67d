// Package listing sorts, filters and pages lists. The address holds all three, so a list can be
// bookmarked and works without JavaScript.
//
// It must never import a group of pages.
package listing
