package routes

// The values of the header Prefer.
const (
	// PreferKeepLonger stands for adjustments.Request.Bulk.
	PreferKeepLonger = "keep-longer"
	// PreferAsync asks a server not to wait for recalls.
	PreferAsync = "respond-async"
)

// A command such as "belfry pause 'etl/*'" sends a batch of requests, one for each job. Each of them needs the state
// of its job, and reading one state from Kafka costs almost as much as reading all states of the shard.
// So the requests of a batch share their reads. They only use reads that began after the batch did,
// and therefore see all changes that were made before the command.

// BatchAgeHeader tells a server how many milliseconds ago the batch of a request began.
const BatchAgeHeader = "Belfry-Batch-Age"

// GroupHeader carries adjustments.Request.Group, escaped as in the query of a URL. It is not in the body, because older
// servers refuse unknown fields there.
const GroupHeader = "Belfry-Group"

// TokenExpiresHeader is in the responses to a token that expires soon, or that was rotated. It has that time in RFC 3339.
const TokenExpiresHeader = "Belfry-Token-Expires" //nolint:gosec // the name of a header
