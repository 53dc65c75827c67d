package disk

import (
	"path/filepath"
)

// IgnoreInGit keeps "git add" from taking a data folder, whose secrets make their reader an admin.
// It leaves alone an existing .gitignore, and the root of a repository, which has other files too.
func IgnoreInGit(dir string) {
	if path := filepath.Join(dir, ".gitignore"); !Exists(path) && !Exists(filepath.Join(dir, ".git")) {
		_ = Replace(path, []byte("*\n")) // a full disk must not prevent the start, and the next one tries again
	}
}
