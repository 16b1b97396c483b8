package main

// Facts for the operator of a node that cannot work (src/fsm/README.md#health). No decision of Raft depends on
// them.

import (
	"fmt"
	"strings"
	"time"
)

// explainMissingLeader keeps leaderProblem up to date.
func (n *node) explainMissingLeader() {
	for range time.Tick(n.options.election()) {
		problem := ""
		if n.raft.Leader() == "" {
			problem = n.probeMembers()
		}
		n.leaderProblem.Store(&problem)
	}
}

// probeMembers says what keeps this node from the other members; empty if it finds nothing.
func (n *node) probeMembers() string {
	probes := n.probeAll(n.otherMembers())
	for _, one := range probes {
		if len(one.Members) > 0 && one.Members[n.options.ID] == "" && one.LastIndex > n.raft.LastIndex() {
			// A node that was down during its removal never gets that entry.
			return fmt.Sprintf("it was removed from the cluster, according to %q", one.ID)
		}
	}
	return strings.Join(problemsOf(probes, 0), ", and ")
}

func (n *node) addDiagnosis(status map[string]any) {
	if problem := n.leaderProblem.Load(); problem != nil && *problem != "" && n.raft.Leader() == "" {
		status["leaderProblem"] = *problem
	}
	n.addNetworkDiagnosis(status)
}

func (n *node) addNetworkDiagnosis(status map[string]any) {
	if last := n.network.refusal.Load(); last != nil && time.Since(last.at) < time.Minute {
		status["refusedPeer"] = last.reason.Error()
	}
	if c := n.network.certificates.Load(); c != nil {
		status["certificateExpiresAt"] = c.expiresAt().UnixMilli()
		if problem := c.problem(time.Now()); problem != "" {
			status["certificateProblem"] = problem
		}
	}
}
