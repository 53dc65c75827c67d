// Package editor edits one job as YAML, and previews the problems and due times of the text.
//
// It must never import another group of pages.
package editor
