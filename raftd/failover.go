package main

import (
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"
)

// The timeout of a candidate doubles at most this often.
const backoffsMax = 4

// watchLeader starts an election as soon as the leader has been silent for the timeout. Raft checks that only every one
// to two timeouts (runFollower in raft.go), but also when the timeout is lowered (ReloadConfig in api.go).
//
// Each term without a leader doubles the time for the next election. A vote takes six syncs (requestVote in raft.go), so
// with slow disks, no election would end within a fixed time.
//
// Safety: Raft's safety does not depend on timeouts.
func (n *node) watchLeader() {
	timeout := n.options.election()
	lastLedTerm := n.raft.CurrentTerm()
	for {
		contact := n.raft.LastContact()
		time.Sleep(time.Until(contact.Add(timeout)))
		// This keeps the followers from splitting the vote. If this process was paused, it gets to read the heartbeats.
		time.Sleep(timeout/50 + rand.N(timeout/5))
		term, hasLeader := n.raft.CurrentTerm(), n.raft.Leader() != ""
		if hasLeader {
			lastLedTerm = term
		}
		if hasLeader && n.raft.State() == raft.Follower && n.raft.LastContact().Equal(contact) {
			n.setTimeouts(timeout+1, timeout+1)
		}
		n.setTimeouts(timeout, timeout<<min(term-lastLedTerm, backoffsMax))
	}
}

// setTimeouts sets how long a follower waits for its leader, and a candidate for its votes.
func (n *node) setTimeouts(ofFollower, ofCandidate time.Duration) error {
	config := n.raft.ReloadableConfig()
	config.HeartbeatTimeout, config.ElectionTimeout = ofFollower, ofCandidate
	return n.raft.ReloadConfig(config)
}
