package run

// DeliveryKeyPrefix and a server's name are the key of its DeliveryReport in the access topic.
const DeliveryKeyPrefix = "~notices/"

// HostIncidentKeyPrefix and the ID of an open incident about a host are the key of its latest Notice in the access topic.
const HostIncidentKeyPrefix = "~incident/"

// DeliveryReport is what a server says about its targets of notices. It contains no address and no secret.
type DeliveryReport struct {
	Server string `json:"server"`
	// Member is the server's ID in the consumer group of notices. The report counts while that has such a member.
	Member string `json:"member"`
	// File defines the targets. FileError says why its latest change is not applied.
	File      string `json:"file"`
	FileError string `json:"file_error,omitempty"`
	// Targets says for each name why the target takes no notices, or has "".
	Targets map[string]string `json:"targets"`
	// WriteDenied says that the server may not write to the topic of notices.
	WriteDenied bool `json:"write_denied,omitzero"`
}

// DefaultTargetsFile is where `belfry up` looks for targets without --notices, relative to the folder of its job files.
const DefaultTargetsFile = ".belfry/targets.yaml"
