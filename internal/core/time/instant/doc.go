// Package instant has min and max for time.Time, which the built-in functions do not take.
//
// The package is pure. It must never import a package of Belfry.
package instant
