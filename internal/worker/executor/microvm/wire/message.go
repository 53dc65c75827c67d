package wire

import "time"

// InitSays begins the line on the console with which an init gives up.
const InitSays = "belfry's init:"

// Unprepared begins the reason of Refused if the fault is not the command's.
const Unprepared = "preparing the virtual machine"

// Command is what a guest runs.
type Command struct {
	Args  []string `json:"args"`
	Stdin string   `json:"stdin,omitempty"`
	// Env is the whole environment but for HOME, USER and LOGNAME, which the
	// guest knows from the image's accounts; an entry here goes before.
	Env []string `json:"env,omitempty"`
	// Dir is the working directory; ~ is the user's home.
	Dir string `json:"dir,omitempty"`
	// User is a name or number of the image's accounts; empty is root.
	User string `json:"user,omitempty"`
	// Group is a name or number that replaces all groups of the user.
	Group string `json:"group,omitempty"`

	// Image says that the first disk is the root file system. Without it the
	// command runs beside the guest's init.
	Image bool `json:"image,omitzero"`
	// ScratchBytes bounds what may be written to files: they live in memory.
	ScratchBytes int64 `json:"scratch_bytes,omitzero"`
	// Pids bounds the processes and threads of the command; 0: nothing does.
	Pids int `json:"pids,omitzero"`
	// MemoryBytes bounds the memory of its processes; 0: only the machine does.
	MemoryBytes int64 `json:"memory_bytes,omitzero"`
	// OutputFile, unless it is empty, is created for the command. Its first OutputLimit bytes
	// come back in End.
	OutputFile  string `json:"output_file,omitempty"`
	OutputLimit int64  `json:"output_limit,omitzero"`
	// ScriptFile, unless it is empty, is created with the text Script.
	ScriptFile string `json:"script_file,omitempty"`
	Script     string `json:"script,omitempty"`
	// StepReport, unless it is empty, is a file that the command may create. Its beginning comes back in End.
	StepReport string `json:"step_report,omitempty"`
	// StopSignal is the number of the signal that Terminate sends; 0 is SIGTERM.
	StopSignal int `json:"stop_signal,omitzero"`
	// Background processes have Wait to end after the command, and then Grace between SIGTERM and SIGKILL.
	Wait  time.Duration `json:"wait_ns,omitzero"`
	Grace time.Duration `json:"grace_ns,omitzero"`
	// Now sets the guest's clock.
	Now time.Time `json:"now"`
}

// End is how a command ended.
type End struct {
	// Status is the wait status of the command's process.
	Status uint32 `json:"status"`
	// Stopped says that it was asked to end before it had ended by itself.
	Stopped bool `json:"stopped,omitzero"`
	// OutOfMemory says that the guest killed a process for want of
	// memory.
	OutOfMemory bool `json:"out_of_memory,omitzero"`
	// CPU is the processor time of all its processes, PeakBytes the peak of
	// their cgroup; 0 without a limit on memory.
	CPU       time.Duration `json:"cpu_ns,omitzero"`
	PeakBytes int64         `json:"peak_bytes,omitzero"`
	// OutputFile is the content of the command's. OutputNotRegular says that something else is in its place.
	OutputFile       []byte `json:"output_file,omitempty"`
	OutputNotRegular bool   `json:"output_not_regular,omitzero"`
	// StepFailed says that the step report exists, and StepReport is its content.
	StepFailed bool   `json:"step_failed,omitzero"`
	StepReport []byte `json:"step_report,omitempty"`
	// Killed names a background process that had to be stopped after the command had ended by itself.
	Killed string `json:"killed,omitempty"`
}
