// Package localtime reads dates and times of day as people write them, and finds their instants in
// a time zone. Commands, pages and job files share it, so that a time means the same in all of them.
//
// The package is pure. It must never import a clock or any package of Belfry other than tzdata.
package localtime
