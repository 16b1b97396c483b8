package main

// How a node with an empty folder finds its cluster. It stores the cluster's id before it takes any traffic of Raft.
//
// An empty node cannot tell a new cluster from a lost disk, and Raft checks only the node's own folder
// (HasExistingState in api.go). So the node founds a cluster only after every other node of bootstrap and join has
// answered that it has none. If these options name no other node, the node founds a cluster without asking, so it must
// remain the only member until it restarts with other options.

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/raft"
)

// contacts returns the addresses of bootstrap and join, except this node's own.
func (o options) contacts() []string {
	addresses := slices.AppendSeq(slices.Clone(o.Join), maps.Values(o.Bootstrap))
	slices.Sort(addresses)
	return slices.DeleteFunc(slices.Compact(addresses), func(address string) bool { return address == o.Advertise })
}

// checkMayHaveMembers refuses other members if these options would found a second cluster after the loss of the folder.
func (o options) checkMayHaveMembers() error {
	if len(o.Bootstrap) == 0 || len(o.contacts()) > 0 {
		return nil
	}
	return fail(invalid, "%q cannot share a cluster with other members while its bootstrap names only itself, because it "+
		"would found a second cluster if it lost its folder: restart it with the other members' addresses in join", o.ID)
}

// enter joins the cluster if a node knows of one, and otherwise founds it, if the options allow that.
func (n *node) enter() error {
	others, silence := n.survey()
	// Founding writes entry 1 (BootstrapCluster in api.go); only a leader or a recovery writes more.
	established := maps.Clone(others)
	maps.DeleteFunc(established, func(_ string, other description) bool { return other.LastIndex <= 1 })
	switch {
	case len(established) > 0:
		return n.join(established)
	case silence != nil:
		return silence
	case len(n.options.Bootstrap) == 0:
		return errors.New("no address of join belongs to a cluster")
	}
	return n.found(others)
}

// survey describes the nodes of bootstrap and join, by address. The error names one that founding has to wait for.
func (n *node) survey() (others map[string]description, silence error) {
	others = map[string]description{}
	for _, address := range n.options.contacts() {
		if other, err := n.network.peer(address).identify(); err == nil {
			others[address] = other
		} else {
			silence = fmt.Errorf("%s: %w", address, err)
		}
	}
	return others, silence
}

func (n *node) join(others map[string]description) (err error) {
	for address, one := range others {
		for otherAddress, other := range others {
			if !one.Cluster.accepts(other.Cluster) {
				return fmt.Errorf("%s belongs to %v, but %s belongs to %v: stop the outdated node",
					address, one.Cluster, otherAddress, other.Cluster)
			}
		}
	}
	for address, other := range others {
		if err = n.joinAt(address, other.Cluster); err == nil {
			return nil
		}
		err = fmt.Errorf("%s: %w", address, err)
	}
	return err
}

func (n *node) joinAt(address string, c cluster) error {
	if err := n.network.identity.set(c); err != nil {
		return err
	}
	self, _ := json.Marshal(memberRequest{ID: n.options.ID, Address: n.options.Advertise, ClusterID: c.ID})
	index, err := n.network.peer(address).ask(n.options.request(), kindJoin, self)
	if err != nil {
		return err
	}
	if err := n.setTimeouts(never, never); err != nil {
		return err
	}
	return n.storage.Set(keyAdmitted, index)
}

func (n *node) found(others map[string]description) error {
	c, err := clusterToFound(n.options, others)
	if err != nil {
		return err
	}
	if err := n.network.identity.set(c); err != nil {
		return err
	}
	var founders raft.Configuration
	// Sorted, so that all founders write the same first entry.
	for _, id := range slices.Sorted(maps.Keys(n.options.Bootstrap)) {
		founders.Servers = append(founders.Servers, voterAt(id, n.options.Bootstrap[id]))
	}
	return n.raft.BootstrapCluster(founders).Error()
}

func voterAt(id, address string) raft.Server {
	return raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(address)}
}

// clusterToFound lets the node with the lowest id go first, among all that have the option bootstrap. That node
// generates the id of the cluster, and the other founders copy the id from any founder that has it.
func clusterToFound(o options, others map[string]description) (cluster, error) {
	for id, address := range o.Bootstrap {
		if other := others[address]; id != o.ID && other.ID != id {
			return cluster{}, wrongMember(id, address, other)
		}
	}
	first, hasAskedAnother := o.ID, false
	var founded *cluster
	for address, other := range others {
		// The address of a load balancer, or a name with several addresses, can lead back to this node.
		hasAskedAnother = hasAskedAnother || other.ID != o.ID
		switch {
		case !other.IsEmpty && !maps.Equal(other.Members, o.Bootstrap):
			return cluster{}, fmt.Errorf("%s belongs to a cluster with other members, which has no leader yet", address)
		case !other.IsEmpty:
			founded = &other.Cluster
		case len(other.Members) > 0:
			first = min(first, other.ID)
		}
	}
	switch {
	case len(others) > 0 && !hasAskedAnother:
		return cluster{}, errors.New("the addresses of join lead only to this node")
	case founded != nil:
		return *founded, nil
	case first != o.ID:
		return cluster{}, fmt.Errorf("waiting for %q to found the cluster", first)
	}
	return newCluster(), nil
}
