// Package web serves the pages: what people see of Belfry in a browser, and the forms that change
// it. The server renders them with html/template, and all files are embedded in the binary.
//
// This package has the routes and the middleware. Each folder in pages is a group of pages with its
// templates, and no group imports another. What groups share is in the packages beside pages.
//
// The pages work without JavaScript: filters are forms, and a change that needs confirmation leads
// to a page that asks for it. The script adds keys, the palette, countdowns and live updates.
//
// A live page keeps one stream open (live.go). When something has changed, the server says so at
// most once per refreshEvery. htmx then requests the page again and updates the parts that differ.
//
// While the server does not answer, the script says since when the page is old, and sends no form.
//
// Handlers and templates write addresses from "/". Package basepath adds the path under which the
// server is mounted.
//
// The package must never import the packages of schedulers and workers, app or the command line.
package web
