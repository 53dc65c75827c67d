# belfry prints its own completions when COMP_LINE is set.
complete -o default -o bashdefault -C belfry belfry
