package shim

import "errors"

// ErrLeft is the cause with which a worker leaves a command to the next process of its name.
var ErrLeft = errors.New("the command keeps running without this worker")
