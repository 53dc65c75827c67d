// Package manual shows and searches the manual, which is embedded in the binary.
//
// It must never import another group of pages.
package manual
