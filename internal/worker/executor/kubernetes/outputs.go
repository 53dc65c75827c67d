package kubernetes

import (
	"errors"
	"fmt"
	"slices"
	"strings"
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

// outputFileOf returns the arguments for SetOutputs: the messages of the pods that have succeeded,
// by the names of the pods and with those of init containers first.
func outputFileOf(pods []pod) ([]byte, error) {
	pods = slices.DeleteFunc(slices.Clone(pods), func(p pod) bool { return p.Status.Phase != "Succeeded" })
	if len(pods) == 0 {
		return nil, errors.New("the pod was deleted before its outputs were read: run it again")
	}
	slices.SortFunc(pods, func(a, b pod) int { return strings.Compare(a.Metadata.Name, b.Metadata.Name) })
	var file []byte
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
			file = append(file, t.Message...)
			if !strings.HasSuffix(t.Message, "\n") {
				file = append(file, '\n')
			}
		}
	}
	return file, nil
}
