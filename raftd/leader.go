package main

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// idAt returns the id of the member with an address; empty if there is none.
func (n *node) idAt(address raft.ServerAddress) string {
	if string(address) == n.options.Advertise {
		return n.options.ID
	}
	for _, one := range n.members() {
		if one.Address == string(address) {
			return one.ID
		}
	}
	return ""
}

// announceLeaders tells Node of each change. Every change of state passes through "no leader" (setState in raft.go).
// The ticker is for a new node, which hears from the leader before it has the configuration with the leader's id.
func (n *node) announceLeaders() {
	changes := make(chan raft.Observation, 1024)
	n.raft.RegisterObserver(raft.NewObserver(changes, true, func(o *raft.Observation) bool {
		_, isOfLeader := o.Data.(raft.LeaderObservation)
		return isOfLeader
	}))
	ticker := time.NewTicker(pollPause)
	announced := ""
	for {
		var address raft.ServerAddress
		select {
		case change := <-changes:
			address = change.Data.(raft.LeaderObservation).Leader
		case <-ticker.C:
			if address = n.raft.Leader(); len(changes) > 0 {
				continue
			}
		}
		if id := n.idAt(address); id != announced {
			announced = id
			n.machine.link.send(kindLeader, 0, []byte(id))
		}
	}
}

// askLeader has the leader execute a request.
func (n *node) askLeader(kind byte, data []byte) ([]byte, error) {
	switch leader := string(n.raft.Leader()); leader {
	case "":
		return nil, fail(refused, "no leader is known")
	case n.options.Advertise:
		return n.answerPeer(kind, data)
	default:
		return n.network.ask(leader, n.options.request(), kind, data)
	}
}

// answerPeer executes the request of a node.
func (n *node) answerPeer(kind byte, data []byte) ([]byte, error) {
	switch {
	case kind == kindProbe:
		return append(long(n.raft.LastIndex()), n.options.ID...), nil
	case kind == kindJoin:
		return n.askLeader(kindAdmit, data)
	case n.raft.State() != raft.Leader:
		return nil, classify(raft.ErrNotLeader)
	case kind == kindRequest:
		timeout := time.NewTimer(n.options.request())
		defer timeout.Stop()
		return n.machine.link.ask(timeout.C, kindRespond, data)
	default:
		return n.changeMembers(kind, data)
	}
}

// transferLeadership returns when another node leads, or at once if no other node can.
func (n *node) transferLeadership() error {
	var voters []member
	for _, one := range n.members() {
		if one.IsVoter && one.ID != n.options.ID {
			voters = append(voters, one)
		}
	}
	if len(voters) == 0 || n.raft.State() != raft.Leader {
		return nil
	}
	for deadline := time.Now().Add(3 * n.options.election()); time.Now().Before(deadline); time.Sleep(pollPause) {
		if n.raft.State() == raft.Leader {
			if err := n.offerLeadership(voters); err != nil {
				return err
			}
		} else if n.idAt(n.raft.Leader()) != "" {
			return nil
		}
	}
	return errors.New("no other voter has taken the leadership")
}

// offerLeadership names the successor, since Raft's own choice can be a dead node, or one without a vote (pickServer in
// raft.go). It watches the state, since a candidate never answers the future (runCandidate in raft.go).
func (n *node) offerLeadership(voters []member) error {
	voter := n.firstToAnswer(voters)
	if voter == nil {
		return errors.New("no other voter answers")
	}
	n.offers.Add(1)
	defer n.offers.Add(-1)
	n.raft.LeadershipTransferToServer(raft.ServerID(voter.ID), raft.ServerAddress(voter.Address))
	for deadline := time.Now().Add(n.options.election()); n.raft.State() == raft.Leader && time.Now().Before(deadline); {
		time.Sleep(pollPause)
	}
	return nil
}

// takesEntries is false during a handover. Raft takes entries again as soon as the successor stands for election
// (leadershipTransfer in raft.go), which then lacks them, gets no votes, and leaves the cluster without a leader.
func (n *node) takesEntries() bool {
	return n.raft.State() == raft.Leader && n.offers.Load() == 0
}

func (n *node) firstToAnswer(members []member) *member {
	answers := make(chan *member, len(members))
	for i := range members {
		go func(one *member) {
			// A node without entries has lost its folder.
			if lastIndex, _, _ := n.probe(one.Address); lastIndex == 0 {
				one = nil
			}
			answers <- one
		}(&members[i])
	}
	for range members {
		if one := <-answers; one != nil {
			return one
		}
	}
	return nil
}

// watchMachine hands over the leadership while Node does not answer, as in an endless loop. Otherwise, this process
// would keep sending heartbeats for a leader that takes no commands.
func (n *node) watchMachine() {
	patience := 5 * n.options.election()
	if patience < silenceMin {
		patience = silenceMin
	}
	for ; ; time.Sleep(n.options.election()) {
		// In a goroutine, since even sending waits if the pipe is full.
		answered := make(chan struct{})
		go func() {
			n.machine.link.ask(nil, kindPing)
			close(answered)
		}()
		for wait := patience; !isClosedWithin(answered, wait); wait = n.options.election() {
			if n.raft.State() == raft.Leader {
				n.logger.Error("the state machine does not answer, so this node steps down", "error", n.transferLeadership())
			}
		}
	}
}

// Longer than a garbage collection, or than building an index.
const silenceMin = 5 * time.Second

func isClosedWithin(channel chan struct{}, wait time.Duration) bool {
	select {
	case <-channel:
		return true
	case <-time.After(wait):
		return false
	}
}
