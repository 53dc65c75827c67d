// Package view turns values into what pages show: times in the reader's zone, numbers with their
// units, states with their colour, differences, and the addresses of pages. It reads no data.
//
// It must never import a group of pages.
package view
