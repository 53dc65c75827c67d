package job

import "strings"

// Message is a Kafka message that a run sends in place of running a command.
type Message struct {
	Topic   string            `json:"topic"`
	Key     string            `json:"key,omitempty"`
	Value   string            `json:"value,omitempty"`
	Headers map[string]string `json:"headers,omitempty"`

	Placeholders bool `json:"placeholders,omitzero"`
}

// Fields declares the fields of a message.
func (m *Message) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{Name: "topic", Value: &m.Topic, Version: Version3, Required: true, Max: maxTopic, Help: "The topic to write to. The worker's policy file must allow it."},
		{Name: "key", Value: &m.Key, Version: Version3, Help: "The message's key."},
		{Name: "value", Value: &m.Value, Version: Version3, Sensitive: SensitiveValue, Help: "The message's value."},
		{Name: "headers", Value: &m.Headers, Version: Version3, Sensitive: SensitiveValue, Max: MaxHeaders, Help: "The message's headers."},
		{Name: "placeholders", Value: &m.Placeholders, Version: Version7, Help: "If true, placeholders such as `{params.NAME}` are replaced in the key, value and headers."},
	})
}

func (c *Checker) message(j *Job) {
	switch topic := j.Kafka.Topic; {
	case topic == "":
		c.fail("kafka.topic", "is missing", "")
	case !OnlyAlphanumeric(topic, "._-") || topic == "." || topic == "..":
		c.fail("kafka.topic", "is not a valid topic name", "letters, digits and . _ - only")
	case strings.HasPrefix(topic, "__"):
		c.fail("kafka.topic", "names that begin with __ belong to Kafka", "choose another topic")
	}
	for _, name := range SortedKeys(j.Kafka.Headers) {
		switch field := "kafka.headers." + name; {
		case name == "" || strings.ContainsFunc(name, isControl):
			c.fail(field, "is not a valid header name", "write it on one line")
		case strings.HasPrefix(strings.ReplaceAll(strings.ToLower(name), "_", "-"), "belfry-"):
			c.fail(field, "is set by Belfry", "remove it")
		case strings.ContainsFunc(j.Kafka.Headers[name], func(r rune) bool { return isControl(r) && r != '\t' }):
			c.fail(field, "has a line break or another control character", "write it on one line")
		}
	}
}
