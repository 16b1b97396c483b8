package main

import (
	"errors"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// askToRemove outlasts a change of the leader, which may be leaving, too.
func (n *node) askToRemove(request []byte) error {
	for deadline := time.Now().Add(n.options.silence()); ; time.Sleep(pollPause) {
		_, err := n.askLeader(kindRemove, request)
		if known, _ := errors.AsType[failure](err); known.code != refused || time.Now().After(deadline) {
			return err
		}
	}
}

// remove runs on the leader.
func (n *node) remove(id string, isForced bool) error {
	if !isForced {
		if err := n.checkMajorityWithout(id); err != nil {
			return err
		}
	}
	return classify(n.raft.RemoveServer(raft.ServerID(id), 0, n.options.request()).Error())
}

// checkMajorityWithout probes the voters that would remain. Raft uses a configuration before it is committed (Ongaro,
// "Consensus: Bridging Theory and Practice", section 4.1), so without their majority, the cluster would stop.
func (n *node) checkMajorityWithout(id string) error {
	voters := votersOf(without(n.members(), id))
	// A voter proves that it can write by storing this entry.
	index := n.raft.LastIndex() + 1
	if err := n.barrier(); err != nil {
		return failure{refused, err}
	}
	for deadline := time.Now().Add(2 * n.options.election()); ; time.Sleep(n.options.election() / 10) {
		problems := problemsOf(n.probeAll(without(voters, n.options.ID)), index)
		if len(problems) == 0 || len(voters)-len(problems) >= majorityOf(voters) {
			return nil
		}
		if time.Now().After(deadline) {
			return fail(invalid, "the leader would have no majority without %q: %s. Repair or remove those first, or use force",
				id, strings.Join(problems, ", and "))
		}
	}
}

// removeForgetful removes a member whose id a new node has, unless that member is running with its state.
func (n *node) removeForgetful(known member) error {
	running, _ := n.network.peer(known.Address).probe()
	if known.ID == n.options.ID || (running.ID == known.ID && running.LastIndex > 0) {
		return fail(invalid, "a member with the id %q is running at %s", known.ID, known.Address)
	}
	return n.remove(known.ID, true) // it is no part of the present majority
}
