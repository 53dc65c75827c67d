package main

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"unicode/utf8"
)

// The topics.
const (
	topicRequested = "dev.pingpong.requested"
	topicSucceeded = "dev.pingpong.succeeded"
	topicFailed    = "dev.pingpong.failed"
)

// The messages in answers.
const (
	ping        = "ping"
	pong        = "pong"
	notAnEvent  = "Error in the format of the Kafka event"
	anotherWord = "Error the message doesn't contain 'ping'"
)

// maxID is the maximum length of a transaction ID in characters. It keeps every
// answer small enough for a broker, even if the request was large.
const maxID = 256

// verdict is the kind of a request. It is also the label of a metric.
type verdict string

const (
	verdictPing      verdict = "ping"
	verdictOther     verdict = "other_message"
	verdictMalformed verdict = "malformed"
)

// verdicts returns all verdicts.
func verdicts() []verdict { return []verdict{verdictPing, verdictOther, verdictMalformed} }

// answer is an answer with its topic.
type answer struct {
	topic   string
	value   []byte
	verdict verdict
}

// message is the payload of every document.
type message struct {
	Message string `json:"message"`
}

// document is a request, or the answer to a valid one.
type document struct {
	ID      string  `json:"transaction-id"`
	Payload message `json:"payload"`
}

// request is a received document. Missing fields are nil.
type request struct {
	ID      *string `json:"transaction-id"`
	Payload *struct {
		Message *string `json:"message"`
	} `json:"payload"`
}

// answerTo returns the answer to a request, whatever it contains.
// event.schema.json describes the same rules.
func answerTo(value []byte) answer {
	var r request
	if err := json.Unmarshal(value, &r); err != nil || !r.complete() {
		return answer{topicFailed, encoded(message{notAnEvent}), verdictMalformed}
	}
	if *r.Payload.Message != ping {
		return answer{topicFailed, encoded(document{*r.ID, message{anotherWord}}), verdictOther}
	}
	return answer{topicSucceeded, encoded(document{*r.ID, message{pong}}), verdictPing}
}

func (r *request) complete() bool {
	return r.ID != nil && *r.ID != "" && utf8.RuneCountInString(*r.ID) <= maxID && r.Payload != nil && r.Payload.Message != nil
}

// encoded formats a document as in event.schema.json, with a space after colons
// and commas.
func encoded(v any) []byte {
	text, err := json.Marshal(v, jsontext.SpaceAfterColon(true), jsontext.SpaceAfterComma(true))
	if err != nil {
		return []byte(`{"message": "` + notAnEvent + `"}`) // strings of a parsed document are always valid
	}
	return text
}
