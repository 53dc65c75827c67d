// Package suggest finds the word that somebody has probably meant. It imports nothing of Belfry.
package suggest
