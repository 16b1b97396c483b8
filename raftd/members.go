package main

// A node with an empty folder may be a member that has lost its disk, and with it its votes and its entries. So it
// takes no traffic of Raft until it has founded the cluster, or until the leader has admitted it: removed its id, and
// added it without a vote. When it has applied the log up to there, it asks for the vote.

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// Keys beside Raft's own in its stable store.
var (
	keyID      = []byte("memoir.id")
	keyAddress = []byte("memoir.address")
	// The index of the entry that has admitted this node; 0 once it is a voter.
	keyAdmitted = []byte("memoir.admitted")
)

// checkID refuses the folder of another node.
func checkID(o options, stored raft.StableStore) error {
	if id, _ := stored.Get(keyID); id != nil && string(id) != o.ID {
		return fail(invalid, "%s belongs to the node %q, not to %q", o.Dir, id, o.ID)
	}
	return nil
}

// checkAddress refuses an address at which the other members would not find this node.
func checkAddress(o options, stored raft.StableStore, members []member) error {
	if address, _ := stored.Get(keyAddress); address != nil && string(address) != o.Advertise && len(members) != 1 {
		return fail(invalid, "the cluster knows %q at %s, not at %s: keep the address, or join with an empty folder",
			o.ID, address, o.Advertise)
	}
	return nil
}

// becomeVoter tries until it succeeds. It reports a failure that lasts, at growing intervals.
func (n *node) becomeVoter() {
	begin, patience := time.Now(), 10*n.options.election()
	for err := n.tryToBecomeVoter(); err != nil; err = n.tryToBecomeVoter() {
		problem := err.Error()
		n.joinProblem.Store(&problem)
		if time.Since(begin) > patience {
			n.logger.Error("this node has not joined its cluster, and keeps trying", "error", problem)
			patience *= 2
		}
		time.Sleep(n.options.election() / 10)
	}
	n.joinProblem.Store(nil)
}

func (n *node) tryToBecomeVoter() error {
	if !n.network.takesRaft.Load() {
		if err := n.enter(); err != nil {
			return err
		}
		n.network.takesRaft.Store(true)
	}
	admitted, _ := n.storage.GetUint64(keyAdmitted)
	known, isMember := n.member(n.options.ID)
	hasMoved := isMember && known.Address != n.options.Advertise
	if admitted == 0 && !hasMoved {
		return nil
	}
	if n.raft.LastIndex() < admitted {
		return fmt.Errorf("waiting for the leader to send its log to %s", n.options.Advertise)
	}
	if err := n.setTimeouts(n.options.election(), n.options.election()); err != nil {
		return err
	}
	n.machine.backlog.flush()
	self, _ := json.Marshal(memberRequest{ID: n.options.ID, Address: n.options.Advertise})
	if _, err := n.askLeader(kindPromote, self); err != nil {
		return err
	}
	return n.storage.SetUint64(keyAdmitted, 0)
}

// The election timeout of a node that lacks the entry which has admitted it. Earlier configurations can list its id as
// a voter, and after a recovery, new nodes could form a majority of one of those.
const never = 10 * 365 * 24 * time.Hour

type memberRequest struct {
	ID        string `json:"id"`
	Address   string `json:"address"`
	ClusterID string `json:"clusterId,omitempty"` // of a node that joins
	Force     bool   `json:"force,omitempty"`     // of a removal
}

// changeMembers runs on the leader.
func (n *node) changeMembers(kind byte, data []byte) ([]byte, error) {
	var asked memberRequest
	if err := json.Unmarshal(data, &asked); err != nil {
		return nil, fail(refused, "the request is not valid: %v", err)
	}
	n.changing.Lock()
	defer n.changing.Unlock()
	id, address, timeout := raft.ServerID(asked.ID), raft.ServerAddress(asked.Address), n.options.request()
	known, isMember := n.member(asked.ID)
	switch {
	case kind == kindAdmit:
		if err := n.options.checkMayHaveMembers(); err != nil {
			return nil, err
		}
		if own, _ := n.network.identity.get(); own.ID != "" && own.ID != asked.ClusterID {
			return nil, fail(refused, "%q lacks the id of this cluster", asked.ID)
		}
		if isMember {
			if err := n.removeForgetful(known); err != nil {
				return nil, err
			}
		}
		future := n.raft.AddNonvoter(id, address, 0, timeout)
		err := classify(future.Error())
		return long(future.Index()), err
	case !isMember:
		return nil, fail(invalid, "%q is not a member", asked.ID)
	case kind == kindTransferTo:
		return nil, n.transferTo(known)
	case kind == kindPromote:
		return nil, classify(n.raft.AddVoter(id, address, 0, timeout).Error())
	case kind == kindRemove:
		return nil, n.remove(asked.ID, asked.Force)
	}
	return nil, fail(refused, "requests of kind %d are not known", kind)
}
