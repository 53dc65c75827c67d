# belfry prints its own completions when COMP_LINE is set.
complete -c belfry -f -a '(COMP_LINE=(commandline -cp) belfry)'
