package kubernetes

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// The outputs of a Job are the termination messages of its containers.
const (
	// outputFile is not the default path, to which programs write other things.
	outputFile = "/dev/belfry-outputs"
	// The kubelet silently cuts the message of a container to maxContainerMessage bytes, and to an
	// equal share of maxPodMessages.
	maxContainerMessage = 4 << 10
	maxPodMessages      = 12 << 10
)

// outputFileOf returns the arguments for SetOutputs: the messages of the pods, by their names and with
// those of init containers first. If the Job has succeeded, only pods that have succeeded count.
func outputFileOf(pods []pod, o *run.Outcome) ([]byte, error) {
	complete := o.State == run.StateSucceeded && o.ExitCode == 0 // and not a success by exit_codes
	pods = slices.DeleteFunc(slices.Clone(pods), func(p pod) bool { return complete && p.Status.Phase != "Succeeded" })
	if len(pods) == 0 {
		return nil, errors.New("the pod was deleted before its outputs were read: run it again")
	}
	slices.SortFunc(pods, func(a, b pod) int { return strings.Compare(a.Metadata.Name, b.Metadata.Name) })
	var file []byte
	unfinished := "" // a line that a kill has cut off; SetOutputs expects it last
	for i := range pods {
		containers := pods[i].containers()
		for _, c := range containers {
			t := c.State.Terminated
			if t == nil || t.Message == "" {
				continue
			}
			if cut := min(maxContainerMessage, maxPodMessages/len(containers)); len(t.Message) >= cut {
				return nil, fmt.Errorf("$BELFRY_OUTPUT of container %s has %d bytes or more, where Kubernetes cuts it: "+
					"store the data elsewhere and write its address", c.Name, cut)
			}
			whole := t.Message
			if t.ExitCode != 0 && executor.Killed(&run.Outcome{State: o.State, ExitCode: t.ExitCode}) {
				whole = whole[:strings.LastIndexByte(whole, '\n')+1]
				if executor.Killed(o) && whole != t.Message {
					unfinished = t.Message[len(whole):]
				}
			}
			file = append(file, whole...)
			if !strings.HasSuffix(whole, "\n") {
				file = append(file, '\n')
			}
		}
	}
	return append(file, unfinished...), nil
}
