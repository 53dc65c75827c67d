// Package jobsource reads job files and folders from disk. Commands such as belfry apply read them once, and a Source keeps
// applying those of --jobs while a scheduler runs. Parsing them is the job of package jobfile.
//
//	files.go         ReadFiles reads the job files at some paths, and the files that they refer to
//	folder.go        lists the job files of a folder
//	read_file.go     ReadFile reads one file, and refuses what could hang or is too large
//	source.go        Source polls the files, and decides when their content is complete
//	scan.go          reads the files for one poll, with a time limit
//	broken_files.go  uses the last good content of a file that is broken
//	apply.go         writes the jobs that have changed
//	needs.go         holds back changes that would break a dependency between jobs
//	status.go        Status tells the rest of the process whether the files are applied
package jobsource
