// Package recipes runs the jobs of docs/jobs/recipes.md with the real programs, and breaks each one. It only
// replaces /srv by a temporary folder.
//
// The tests run if BELFRY_TEST_RECIPES=1 is set, on Linux with the packages that `make help-all` names. Each
// program listens on a socket in that folder.
package recipes
