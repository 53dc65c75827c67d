// Package site has what every page needs: the sources of data (Env), the person who reads (Reader),
// and the layout around a page (Frame), with its menu, flash messages and error pages.
//
// Times are shown in the reader's zone, which the browser sends in a cookie. The history leaves out
// what is outside the reader's scope, so pages do not check that.
//
// It must never import a group of pages.
package site
