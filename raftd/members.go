package main

// A node with an empty folder may be a member that has lost its disk, and with it its votes and its entries. So it
// takes no traffic of Raft until it has founded the cluster, or until the leader has admitted it: removed its id, and
// added it without a vote. When it has the log up to there, it asks for the vote.

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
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
func (n *node) checkID(isNew bool) error {
	o := n.options
	if id, _ := n.storage.Get(keyID); !isNew && id != nil && string(id) != o.ID {
		return fail(invalid, "%s belongs to the node %q, not to %q", o.Dir, id, o.ID)
	}
	return n.storage.Set(keyID, []byte(o.ID))
}

// checkAddress refuses an address at which the other members would not find this node.
func (n *node) checkAddress(isNew bool) error {
	o := n.options
	address, _ := n.storage.Get(keyAddress)
	if !isNew && address != nil && string(address) != o.Advertise && len(n.members()) != 1 {
		return fail(invalid, "the cluster knows %q at %s, not at %s: keep the address, or join with an empty folder",
			o.ID, address, o.Advertise)
	}
	return n.storage.Set(keyAddress, []byte(o.Advertise))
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
	self, _ := json.Marshal(member{ID: n.options.ID, Address: n.options.Advertise})
	if !n.network.takesRaft.Load() {
		if err := n.enter(self); err != nil {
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
	if _, err := n.askLeader(kindPromote, self); err != nil {
		return err
	}
	return n.storage.SetUint64(keyAdmitted, 0)
}

// enter joins the cluster if a node knows of one, and otherwise founds it, if the options allow that.
func (n *node) enter(self []byte) error {
	o := n.options
	// A sole founder may start before the nodes that will join it. Several founders wait for each other.
	isRequired := map[string]bool{}
	for _, address := range o.Join {
		isRequired[address] = len(o.Bootstrap) == 0
	}
	var founders raft.Configuration
	// Sorted, so that all founders write the same first entry.
	for _, id := range slices.Sorted(maps.Keys(o.Bootstrap)) {
		address := o.Bootstrap[id]
		isRequired[address] = true
		founders.Servers = append(founders.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(address)})
	}
	delete(isRequired, o.Advertise)
	var silence, refusal error
	for address := range isRequired {
		other, err := n.network.peer(address).probe()
		if err != nil && (isRequired[address] || !errors.As(err, &unreachable{})) {
			silence = fmt.Errorf("%s: %w", address, err)
		}
		// Founding writes entry 1 (BootstrapCluster in api.go); only a leader writes more.
		if other.LastIndex > 1 {
			if err = n.joinAt(address, self); err == nil {
				return nil
			}
			refusal = fmt.Errorf("%s: %w", address, err)
		}
	}
	switch {
	case refusal != nil:
		return refusal
	case silence != nil:
		return silence
	case len(o.Bootstrap) == 0:
		return errors.New("no address of join belongs to a cluster")
	}
	return n.raft.BootstrapCluster(founders).Error()
}

func (n *node) joinAt(address string, self []byte) error {
	index, err := n.network.peer(address).ask(n.options.request(), kindJoin, self)
	if err != nil {
		return err
	}
	return n.storage.Set(keyAdmitted, index)
}

// changeMembers runs on the leader.
func (n *node) changeMembers(kind byte, data []byte) ([]byte, error) {
	var asked member
	if err := json.Unmarshal(data, &asked); err != nil {
		return nil, fail(refused, "the request is not valid: %v", err)
	}
	n.changing.Lock()
	defer n.changing.Unlock()
	id, address, timeout := raft.ServerID(asked.ID), raft.ServerAddress(asked.Address), n.options.request()
	known, isMember := n.member(asked.ID)
	switch {
	case kind == kindAdmit:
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
	case kind == kindPromote:
		return nil, classify(n.raft.AddVoter(id, address, 0, timeout).Error())
	case kind == kindRemove:
		return nil, classify(n.raft.RemoveServer(id, 0, timeout).Error())
	}
	return nil, fail(refused, "requests of kind %d are not known", kind)
}

// removeForgetful removes a member whose id a new node has, unless that member is running with its state.
func (n *node) removeForgetful(known member) error {
	running, _ := n.network.peer(known.Address).probe()
	if known.ID == n.options.ID || (running.ID == known.ID && running.LastIndex > 0) {
		return fail(invalid, "a member with the id %q is running at %s", known.ID, known.Address)
	}
	return classify(n.raft.RemoveServer(raft.ServerID(known.ID), 0, n.options.request()).Error())
}
