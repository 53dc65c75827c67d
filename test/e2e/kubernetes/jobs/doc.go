// Package jobs tests the executor of Kubernetes Jobs on a real node, with the rights that the chart
// grants. Workers run on this machine, and pods use its /usr in place of an image, so the node must
// be that of the folder node.
package jobs
