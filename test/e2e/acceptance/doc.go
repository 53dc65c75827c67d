// Package acceptance uses the main features once in each installation that Belfry ships: up, a
// real Kafka with the least rights, Compose and the Helm charts. It sets them up as the manual
// says, and only uses the command line.
package acceptance
