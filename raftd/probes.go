package main

import (
	"fmt"
	"sync"
)

// probed is what a member has just said of itself. After an error, it has only the id.
type probed struct {
	description
	err error
}

func (n *node) probeAll(members []member) []probed {
	probes := make([]probed, len(members))
	var pending sync.WaitGroup
	for i, one := range members {
		pending.Go(func() {
			probes[i].description, probes[i].err = n.network.member(one).probe()
			probes[i].ID = one.ID
		})
	}
	pending.Wait()
	return probes
}

// problemsOf has a clause for each member that cannot take part in a commit, or whose log ends before an index.
func problemsOf(probes []probed, index uint64) (problems []string) {
	for _, one := range probes {
		switch {
		case one.err != nil:
			problems = append(problems, fmt.Sprintf("it cannot reach %q (%v)", one.ID, one.err))
		case one.LastIndex == 0:
			problems = append(problems, fmt.Sprintf("%q has an empty folder", one.ID))
		case one.IsStalled:
			problems = append(problems, fmt.Sprintf("%q has a stalled disk", one.ID))
		case one.LastIndex < index:
			problems = append(problems, fmt.Sprintf("%q has not stored the newest entries", one.ID))
		}
	}
	return problems
}
