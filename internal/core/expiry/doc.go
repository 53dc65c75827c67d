// Package expiry lists what ends at a known time and then stops work, such as certificates and calendars.
//
// Jobs and processes each know their own Ends. A List gathers them, and words the Warnings that status,
// doctor, the overview and the metric share. The package is pure, and must not import member or topic,
// whose records contain Ends.
package expiry
