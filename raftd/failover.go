package main

import (
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"
)

// watchLeader starts an election as soon as the leader has been silent for the timeout. Raft checks that only every one
// to two timeouts (runFollower in raft.go), but also when the timeout is lowered (ReloadConfig in api.go).
//
// Safety: Raft makes the decision by its own rule, and only earlier.
func (n *node) watchLeader() {
	timeout := n.options.election()
	remaining := func() time.Duration { return timeout - time.Since(n.raft.LastContact()) }
	for {
		for remaining() > 0 {
			time.Sleep(remaining())
		}
		// This keeps the followers from splitting the vote. If this process was paused, it gets to read the heartbeats.
		time.Sleep(timeout/50 + rand.N(timeout/5))
		if remaining() <= 0 && n.raft.State() == raft.Follower && n.raft.Leader() != "" {
			n.setElectionTimeout(timeout + 1)
			n.setElectionTimeout(timeout)
		}
	}
}
