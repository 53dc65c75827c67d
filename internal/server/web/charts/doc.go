// Package charts computes charts, which its templates draw as SVG.
//
// It must never import a group of pages.
package charts
