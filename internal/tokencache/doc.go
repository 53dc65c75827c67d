// Package tokencache keeps the OAuth access tokens of HTTP jobs and of mail targets. It imports
// nothing of Belfry.
package tokencache
