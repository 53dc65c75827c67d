package jobfile

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"path"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// FileEndings returns the endings of job files. Their case does not matter.
func FileEndings() []string { return []string{".yaml", ".yml", ".json", ".cron", ".crontab"} }

// IsFileName reports whether a name has the ending of a job file.
func IsFileName(name string) bool { return slices.Contains(FileEndings(), ending(name)) }

// IsCrontab reports whether a name is that of a job file in the format of crontab(5).
func IsCrontab(name string) bool { return job.IsCrontab(name) }

func ending(name string) string { return strings.ToLower(path.Ext(name)) }

// IsOtherJSON reports whether a .json file belongs to another program, as
// package.json does: it is valid JSON without any key of a job file. A folder of
// job files may contain such files.
func IsOtherJSON(f File) bool {
	if ending(f.Name) != ".json" {
		return false
	}
	data := textfile.Decode(f.Data)
	if !bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")) {
		return jsontext.Value(data).IsValid()
	}
	var keys struct {
		Jobs      jsontext.Value `json:"jobs"`
		Clusters  jsontext.Value `json:"clusters"`
		Calendars jsontext.Value `json:"calendars"`
		Blackouts jsontext.Value `json:"blackouts"`
		Locks     jsontext.Value `json:"locks"`
	}
	err := json.Unmarshal(data, &keys, jsontext.AllowDuplicateNames(true), json.MatchCaseInsensitiveNames(true))
	return err == nil && len(keys.Jobs)+len(keys.Clusters)+len(keys.Calendars)+len(keys.Blackouts)+len(keys.Locks) == 0
}
