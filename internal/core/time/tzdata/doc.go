// Package tzdata provides time zones from the IANA data that Belfry includes.
// It ignores the host's data and ZONEINFO, because other members may run on
// hosts with different data, and all of them must compute the same due times. A
// setting can replace all of the data (Use). Members report which version they
// use.
//
// "make update-zones" writes zoneinfo.zip. previous.zip is the data of the
// releases up to 0.12, whose stored states do not say which data they had.
//
// The package is pure and must never import any package of Belfry.
package tzdata
