package job

import (
	"path"
	"strings"
)

// MaxEnvFiles bounds the entries of env_file.
const MaxEnvFiles = 10

// EnvFilePaths returns the clean paths of EnvFile. Those of a valid job are absolute.
func (a *Action) EnvFilePaths() (paths []string) {
	for _, name := range a.EnvFile {
		if !path.IsAbs(name) {
			name = path.Join(a.WorkingDir, name)
		}
		paths = append(paths, path.Clean(name))
	}
	return paths
}

func (c *Checker) envFiles(j *Job) {
	if len(j.EnvFile) > 0 && j.Kind() != KindExec {
		c.fail("env_file", "an isolated command may not read the worker's files", "use env and secrets; env_file: [] clears a default")
		return
	}
	for i, resolved := range j.EnvFilePaths() {
		field, name := IndexPath("env_file", i), j.EnvFile[i]
		switch {
		case name == "" || strings.ContainsFunc(name, isControl):
			c.fail(field, "is not the path of a file", "as in /srv/shop/.env")
		case strings.IndexAny(name, "~$") == 0:
			c.fail(field, "begins with ~ or $, which is not expanded here", "write the whole path")
		case !path.IsAbs(resolved):
			c.fail(field, "is not an absolute path", "begin it with /, or give the job an absolute working_dir")
		}
	}
}
