package main

// How a node with an empty folder finds its cluster. It stores the cluster's id before it takes any traffic of Raft.

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/raft"
)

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
	o := n.options
	// A sole founder may start before the nodes that will join it. Several founders wait for each other.
	isRequired := map[string]bool{}
	for _, address := range o.Join {
		isRequired[address] = len(o.Bootstrap) == 0
	}
	for _, address := range o.Bootstrap {
		isRequired[address] = true
	}
	delete(isRequired, o.Advertise)
	others = map[string]description{}
	for address := range isRequired {
		if other, err := n.network.peer(address).identify(); err == nil {
			others[address] = other
		} else if isRequired[address] || !errors.As(err, &unreachable{}) {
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

// clusterToFound lets the founder with the lowest id draw the id of the cluster. The others copy it from any founder
// that has it.
func clusterToFound(o options, others map[string]description) (cluster, error) {
	first := o.ID
	var founded *cluster
	for id, address := range o.Bootstrap {
		other := others[address]
		isFounder := maps.Equal(other.Members, o.Bootstrap)
		switch {
		case id == o.ID:
		case other.ID != id:
			return cluster{}, wrongMember(id, address, other)
		case !other.IsEmpty && !isFounder:
			return cluster{}, fmt.Errorf("%s belongs to a cluster with other members, which has no leader yet", address)
		case !other.IsEmpty:
			founded = &other.Cluster
		case isFounder:
			first = min(first, id)
		}
	}
	switch {
	case founded != nil:
		return *founded, nil
	case first != o.ID:
		return cluster{}, fmt.Errorf("waiting for %q to found the cluster", first)
	}
	return newCluster(), nil
}
