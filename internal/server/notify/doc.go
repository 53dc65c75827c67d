// Package notify delivers the notices that shards write to the topic notices:
// to webhooks, to chats that accept Slack messages, to PagerDuty and by e-mail. Package
// shard decides when to send which notice about a job. A Monitor adds those about hosts,
// and reports what keeps notices from arriving.
//
// Follow a notice through the files in this order:
//
//	service.go   Service joins the consumer group, and has an outbox for each target
//	consumer.go  reads the notices, passes them to the outboxes, and writes the results
//	outbox.go    combines the notices of one target into messages, and retries them
//	message.go   builds a message, with custom.go, email.go and summary.go
//	sender.go    sends it over HTTP, or smtp.go as a mail
//
// settings.go reads the file of targets, and reload.go follows its changes. monitor.go has the Monitor.
//
// # Delivery
//
// The servers form a consumer group. Each notice goes to the targets that it
// names. Their addresses and secrets are in the settings of the servers
// (settings.go) and never in a topic. Targets do not delay each other: each has
// an outbox with its own limits, and reading never waits for a target. Failed
// deliveries are retried with a delay that doubles each time, and finally given
// up. The result for each target is written to the same topic, and a dead
// letter if the notice was given up.
//
// Notices are delivered at least once: if a server fails between the response
// of a target and the record of it, the next server delivers the notice again.
// A server that is assigned a partition first reads it to the end, to learn
// what was delivered. Receivers can detect duplicates by the ID of the notice,
// and PagerDuty does so by the ID of the incident.
//
// # Limits
//
//	waiting notices of all targets       50,000; then reading pauses
//	mails with deferred recipients       100 of a target; then new ones are not tried again
//	notices held while catching up       10,000; then the oldest is dispatched
//	results that wait for Kafka          2,000; then reading pauses
//	notices in a message                 20, one if each is an incident, or 10,000 in a summary
//	output of an attempt in a mail       256 KiB, which the mail waits 10 s for
//	the time for which a target fails    an hour; then notices of that age are given up
//	the delay between two attempts       5 minutes, or up to 15 if the target asks for it
//	the size of a response               16 KiB; the rest is ignored
//	a session with a mail server         30 s, and 1 MiB of replies
//
// The package only connects to public addresses and those allowed in the
// settings, and follows no redirects. It must never import schedulers, workers
// or HTTP servers.
package notify
