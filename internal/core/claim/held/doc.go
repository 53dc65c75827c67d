// Package held describes a run that a worker holds: its stage and its times. It is all that the packages
// slots and contact have in common. Package claim documents the stages.
//
// The package is pure. Of Belfry it imports only run.
package held
