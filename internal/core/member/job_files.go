package member

// JobFiles says why a scheduler does not apply the job files that it watches, or some of them.
// It contains positions and never content, which may be a secret.
type JobFiles struct {
	// Path is the watched file or folder.
	Path   string      `json:"path" bound:"member.MaxFilePath"`
	Reason FilesReason `json:"reason" bound:"word"`
	// Error says why the reason is FilesUnreadable. Releases up to 0.10 leave it out.
	Error string `json:"error,omitempty" bound:"member.MaxPartText"`
	// Errors are the first error of each broken file, for at most MaxFileErrors files. More
	// counts the other broken files.
	Errors []FileError `json:"errors,omitempty" bound:"member.MaxFileErrors"`
	More   int         `json:"more,omitzero" bound:"count"`
	// Partial says that the changes of the other files are applied.
	Partial bool `json:"partial,omitzero"`
}

// Concealed returns f for callers with a scope, who may not know which files there are. f may
// be nil.
func (f *JobFiles) Concealed() *JobFiles {
	if f == nil {
		return nil
	}
	return &JobFiles{Reason: f.Reason}
}

// MaxFileErrors and MaxFilePath, in bytes, keep JobFiles small: it is sent twice a second.
const (
	MaxFileErrors = 5
	MaxFilePath   = 256
)

// FilesReason is the reason why job files are not applied.
type FilesReason string

// The reasons.
const (
	FilesBroken     FilesReason = "broken"      // a file is invalid or cannot be read
	FilesUnreadable FilesReason = "unreadable"  // the path is missing, has no job file or exceeds a limit
	FilesChanging   FilesReason = "changing"    // the content differs at each look
	FilesUnwritten  FilesReason = "unwritten"   // Kafka does not take the jobs or their topics
	FilesOldMembers FilesReason = "old_members" // a job has fields that a live member cannot read
)

// FileError is the position of an error in a job file. Line is 0 if the error is about the
// whole file.
type FileError struct {
	File   string `json:"file" bound:"member.MaxFilePath"`
	Line   int    `json:"line,omitzero" bound:"count"`
	Column int    `json:"column,omitzero" bound:"count"`
}
