// Package overview is the first page: what needs attention, what runs, and what is due next.
//
// It must never import another group of pages.
package overview
