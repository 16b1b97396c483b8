package main

import (
	"errors"
	"fmt"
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

// workingLeaderAt is like idAt, but a node with a stalled disk neither leads nor follows (see disk.go).
func (n *node) workingLeaderAt(address raft.ServerAddress) string {
	if n.storage.disk.stall() != nil {
		return ""
	}
	return n.idAt(address)
}

// checkLeads refuses a request for the leader.
func (n *node) checkLeads() error {
	if n.raft.State() != raft.Leader {
		return classify(raft.ErrNotLeader)
	}
	if err := n.storage.disk.stall(); err != nil {
		return failure{refused, err}
	}
	return nil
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
			address = change.Data.(raft.LeaderObservation).LeaderAddr
		case <-ticker.C:
			if address = n.raft.Leader(); len(changes) > 0 {
				continue
			}
		}
		if id := n.workingLeaderAt(address); id != announced {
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
		id := n.idAt(raft.ServerAddress(leader))
		return n.network.member(member{ID: id, Address: leader}).ask(n.options.request(), kind, data)
	}
}

// answerPeer executes the request of a node.
func (n *node) answerPeer(kind byte, data []byte) ([]byte, error) {
	switch kind {
	case kindProbe:
		return n.answerProbe(data)
	case kindStoreID:
		return nil, n.storeID(data)
	case kindJoin:
		return n.askLeader(kindAdmit, data)
	}
	if err := n.checkLeads(); err != nil {
		return nil, err
	}
	if kind == kindRequest {
		return n.machine.link.ask(time.After(n.options.request()), kindRespond, data)
	}
	return n.changeMembers(kind, data)
}

// transferLeadership returns when another node leads, or at once if no other node can.
func (n *node) transferLeadership() error {
	voters := votersOf(n.otherMembers())
	if len(voters) == 0 || n.checkLeads() != nil {
		return nil
	}
	return n.handOver(voters)
}

// transferTo runs on the leader, and returns when the successor leads.
func (n *node) transferTo(successor member) error {
	if !successor.IsVoter {
		return fail(invalid, "%q has no vote yet", successor.ID)
	}
	if successor.ID != n.options.ID {
		if _, err := n.network.member(successor).probe(); err != nil {
			return fail(refused, "cannot reach %q: %v", successor.ID, err)
		}
		n.handOver([]member{successor}) // the outcome shows in who leads next
	}
	if n.idAt(n.raft.Leader()) != successor.ID {
		return fmt.Errorf("%q has not taken the leadership", successor.ID)
	}
	return nil
}

// handOver offers the leadership to the voters until another node leads.
func (n *node) handOver(voters []member) error {
	n.handovers.Add(1)
	defer n.handovers.Add(-1)
	// Raft's own choice can be a dead node (pickServer in raft.go), and it takes no entries while it waits for that.
	since, index := time.Now(), n.raft.LastIndex()
	for deadline := since.Add(3 * n.options.election()); time.Now().Before(deadline); time.Sleep(pollPause) {
		if leader := n.idAt(n.raft.Leader()); leader != "" && leader != n.options.ID {
			return nil
		}
		voter, err := n.followers.successor(voters, index, since)
		if err != nil {
			return err
		}
		if voter != nil {
			// The outcome shows in who leads next.
			n.raft.LeadershipTransferToServer(raft.ServerID(voter.ID), raft.ServerAddress(voter.Address)).Error()
			since, index = time.Now(), n.raft.LastIndex()
		}
	}
	return errors.New("no other voter has taken the leadership")
}

// watchMachine hands over the leadership while Node does not answer, as in an endless loop. Otherwise, this process
// would keep sending heartbeats for a leader that takes no commands.
func (n *node) watchMachine() {
	for ; ; time.Sleep(n.options.election()) {
		answered := make(chan struct{})
		go func() {
			n.machine.link.ask(nil, kindPing)
			close(answered)
		}()
		for wait := n.options.silence(); !isClosedWithin(answered, wait); wait = n.options.election() {
			if n.raft.State() == raft.Leader {
				n.logger.Error("the state machine does not answer, so this node steps down", "error", n.transferLeadership())
			}
		}
	}
}

func isClosedWithin(channel chan struct{}, wait time.Duration) bool {
	select {
	case <-channel:
		return true
	case <-time.After(wait):
		return false
	}
}
