// Package routes declares what the server of the HTTP API (package api) and its client (package client) must agree on:
// the method and the path of each operation, the codes of errors, filters in a URL, and the limits of a JSON text.
//
// It imports nothing of Belfry.
package routes
