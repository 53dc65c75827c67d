// Package redact finds the values of secrets in text, also where JSON or a URL has escaped
// some of their characters, and finds passwords among variables. It imports no other package of Belfry.
package redact
