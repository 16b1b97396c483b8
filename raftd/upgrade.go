package main

// raftd does not talk to one of memoir 0.13 (greeting.go), and 0.13 cannot open a log that was migrated to Pebble. So a
// node whose log is still in Bolt changes nothing, and starts no Raft, until it knows that no cluster of 0.13 runs: no
// member answers as 0.13, and either a majority of the voters answers as this version, or a member has migrated.
//
// Safety: Raft's safety does not depend on this. A migration changes neither entries nor votes, and to a node of the
// other version, a member only seems to be down.

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

var errUpgrading = fail(refused, "the node has not migrated its log from memoir 0.13 or earlier yet")

// upgrade is what a node knows while its log is in Bolt.
type upgrade struct {
	log   *boltLog // stays open, for its lock
	state *raft.InmemStore
	term  uint64
	end   raft.SnapshotMeta
	// True if the node has never founded or joined a cluster.
	isNew bool
	// True once a member that has migrated has called. It may be one that this node's log does not know yet.
	wasCalled atomic.Bool
	problem   atomic.Pointer[string]
}

func readUpgrade(o options) (*upgrade, error) {
	log, err := openBolt(filepath.Join(o.Dir, logFileName), o.lockTimeout(), true)
	if err != nil {
		return nil, explainLock(o, err)
	}
	u := &upgrade{log: log, state: raft.NewInmemStore(), end: newestSnapshot(o.Dir)}
	isAdmitted := false
	err = log.scan(visitor{
		state: func(name, value []byte) error {
			switch string(name) {
			case string(keyTerm):
				u.term = binary.BigEndian.Uint64(value)
			case string(keyAdmitted):
				isAdmitted = binary.BigEndian.Uint64(value) > 0
			}
			return u.state.Set(name, slices.Clone(value))
		},
		entry: func(entry *raft.Log) error {
			if entry.Index == u.end.Index+1 {
				extend(&u.end, entry)
			}
			return nil
		},
	})
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	u.isNew = u.term == 0 && u.end.Index == 0 && !isAdmitted
	return u, nil
}

// newestSnapshot does without Raft's store, which writes a file when it opens (testPermissions in file_snapshot.go).
// Like that store, it skips what it cannot read.
func newestSnapshot(dir string) (newest raft.SnapshotMeta) {
	folders, _ := os.ReadDir(filepath.Join(dir, snapshotsName))
	for _, folder := range folders {
		var one raft.SnapshotMeta
		text, _ := os.ReadFile(filepath.Join(dir, snapshotsName, folder.Name(), "meta.json"))
		isValid := filepath.Ext(folder.Name()) != ".tmp" && json.Unmarshal(text, &one) == nil
		if isValid && cmp.Or(cmp.Compare(one.Term, newest.Term), cmp.Compare(one.Index, newest.Index)) > 0 {
			newest = one
		}
	}
	return newest
}

func (u *upgrade) members() []member { return membersIn(u.end.Configuration) }

// startUpgrade starts the node now, or as soon as it may migrate. It fails if a member runs memoir 0.13.
func (n *node) startUpgrade(u *upgrade) error {
	o := n.options
	if err := cmp.Or(checkID(o, u.state), checkAddress(o, u.state, u.members())); err != nil {
		return err
	}
	if err := n.listen(u.state); err != nil {
		return err
	}
	n.upgrade = u
	n.network.isUpgrading.Store(true)
	go n.network.serve(n.answerPeer)
	err := n.checkUpgrade()
	switch {
	case err == nil:
		return n.migrate()
	case errors.Is(err, errOldPeer):
		return failure{invalid, err}
	}
	go n.awaitUpgrade()
	return nil
}

func (n *node) awaitUpgrade() {
	begin, patience := time.Now(), 10*n.options.election()
	for err := n.checkUpgrade(); err != nil; err = n.checkUpgrade() {
		if time.Since(begin) > patience {
			n.logger.Error("this node has not joined its cluster, and keeps trying", "error", err)
			patience *= 2
		}
		time.Sleep(n.options.election() / 10)
	}
	n.upgrade.problem.Store(new("it is migrating its log from memoir 0.13 or earlier"))
	if err := n.migrate(); err != nil {
		fatal(n.logger, err.Error())
	}
}

func (n *node) migrate() error {
	if err := n.upgrade.log.Close(); err != nil {
		return err
	}
	return n.start()
}

// checkUpgrade says why the node may not migrate yet, and records that for the status.
func (n *node) checkUpgrade() error {
	u, id := n.upgrade, n.options.ID
	err := mayMigrate(id, u.members(), n.probeAll(without(u.members(), id)), u.wasCalled.Load())
	if err != nil {
		u.problem.Store(new(err.Error()))
	}
	return err
}

func mayMigrate(self string, members []member, probes []probed, wasCalled bool) error {
	upgraded, hasAnyMigrated := map[string]bool{self: true}, wasCalled
	for _, one := range probes {
		if errors.Is(one.err, errOldPeer) {
			return fmt.Errorf("this node has changed nothing, and cannot join %q: %w", one.ID, errOldPeer)
		}
		upgraded[one.ID] = one.err == nil
		hasAnyMigrated = hasAnyMigrated || (one.err == nil && !one.IsUpgrading && !one.IsEmpty)
	}
	voters := votersOf(members)
	needed := majorityOf(voters)
	if hasAnyMigrated || len(slices.DeleteFunc(voters, func(one member) bool { return !upgraded[one.ID] })) >= needed {
		return nil
	}
	reason := "its folder is from memoir 0.13 or earlier, and it waits until a majority of the voters runs this version"
	return errors.New(strings.Join(append([]string{reason}, problemsOf(probes, 0)...), ", and "))
}

// refuseOldCluster keeps a new node from creating a log, which memoir 0.13 could not open, if it would join that.
func (n *node) refuseOldCluster() error {
	o := n.options
	identity, err := loadIdentity(raft.NewInmemStore())
	if err != nil {
		return err
	}
	w, err := newDialer(o, identity, n.logger)
	if err != nil {
		return err
	}
	addresses := slices.AppendSeq(slices.Clone(o.Join), maps.Values(o.Bootstrap))
	refusals := make([]error, len(addresses))
	var pending sync.WaitGroup
	for i, address := range addresses {
		pending.Go(func() {
			if address == o.Advertise {
				return
			}
			if _, err := w.peer(address).identify(); errors.Is(err, errOldPeer) {
				refusals[i] = fail(invalid, "this node has changed nothing, and cannot join %s: %w", address, errOldPeer)
			}
		})
	}
	pending.Wait()
	return cmp.Or(refusals...)
}

// answerWhileUpgrading answers only probes.
func (n *node) answerWhileUpgrading(kind byte, data []byte) ([]byte, error) {
	u := n.upgrade
	if kind != kindProbe {
		return nil, errUpgrading
	}
	if len(data) == 0 {
		return nil, nil
	}
	own := n.network.describe()
	if other, err := parseDescription(data); err == nil && own.Cluster.accepts(other.Cluster) {
		u.wasCalled.CompareAndSwap(false, !other.IsUpgrading && !other.IsEmpty)
	}
	own.LastIndex, own.Members = u.end.Index, addressesOf(u.members())
	return json.Marshal(own)
}

func (n *node) statusWhileUpgrading() map[string]any {
	u := n.upgrade
	status := map[string]any{
		"state": raft.Follower.String(), "members": u.members(), "pid": os.Getpid(), "joinProblem": *u.problem.Load(),
		"term": u.term, "firstIndex": 0, "lastIndex": u.end.Index, "commitIndex": 0, "snapshotIndex": 0,
	}
	n.addNetworkDiagnosis(status)
	return status
}
