// Package webhooks writes the deliveries of incoming webhooks, which package hook in a server has received. A delivery
// becomes a timer of its job, or a dead letter if it is refused, so that none is lost.
package webhooks
