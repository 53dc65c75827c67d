// Package tzdata provides time zones from the IANA data that Belfry includes.
// It ignores the host's data and ZONEINFO, because other members may run on
// hosts with different data, and all of them must compute the same due times. A
// setting can replace all of the data (Use). Members report which version they
// use.
//
// zoneinfo.zip is the file lib/time/zoneinfo.zip of the Go distribution. To
// update it, copy the newer file and set carried to the value of DATA in
// update.bash in the same folder.
//
// The package is pure and must never import any package of Belfry.
package tzdata
