// Package routes declares what the server of the HTTP API (package api) and its client (package client) must agree on:
// the method and the path of each operation, and the codes of errors.
//
// It imports nothing of Belfry.
package routes
