package members

import "github.com/belfry-cron/belfry/internal/admin/change"

// Writer drains workers and accepts the clocks of schedulers on behalf of one principal.
type Writer struct{ author *change.Author }

// NewWriter returns the writer of an author.
func NewWriter(author *change.Author) *Writer { return &Writer{author: author} }
