// Package topics lists Belfry's topics with their sizes, and with the number of runs that wait on each queue.
package topics
