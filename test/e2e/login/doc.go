// Package login runs a server behind a real nginx, with a real Keycloak as its identity provider, and
// uses it with Chromium and the command line. "make suite NAME=login" runs it.
package login
