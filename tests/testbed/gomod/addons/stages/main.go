// Prints stages that come with KWOK, which has none by default: `stages nodes pods`.
package main

import (
	"fmt"
	"os"

	nodes "sigs.k8s.io/kwok/kustomize/stage/node/fast"
	leases "sigs.k8s.io/kwok/kustomize/stage/node/heartbeat-with-lease"
	pods "sigs.k8s.io/kwok/kustomize/stage/pod/fast"
)

var stages = map[string][]string{
	"nodes": {nodes.DefaultNodeInit, leases.DefaultNodeHeartbeatWithLease},
	"pods":  {pods.DefaultPodReady, pods.DefaultPodComplete},
}

func main() {
	for _, name := range os.Args[1:] {
		for _, stage := range stages[name] {
			fmt.Printf("%s\n---\n", stage)
		}
	}
}
