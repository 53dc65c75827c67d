// Package containers tests whole processes of Belfry on a real container engine, while workers,
// schedulers and a broker are killed and frozen. `make suite NAME=containers` runs it.
package containers
