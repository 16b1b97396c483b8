package main

import (
	"encoding/json"
	"math"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// options are those of hashicorpRaft, which has checked them and filled in the defaults.
type options struct {
	ID, Dir, Address, Advertise string
	Bootstrap                   map[string]string // the first members, if this node is one of them
	Join                        []string
	TLS                         *pemFiles
	SnapshotEvery, EntriesKept  uint64
	SnapshotEveryMax            uint64
	ElectionMs, RequestMs       int64
}

func (o options) election() time.Duration { return time.Duration(o.ElectionMs) * time.Millisecond }
func (o options) request() time.Duration  { return time.Duration(o.RequestMs) * time.Millisecond }

// silence is how long a state machine, a disk or a transfer may make no progress. It is longer than a garbage collection,
// or than building an index.
func (o options) silence() time.Duration { return max(5*o.election(), 5*time.Second) }

// lockTimeout is long enough for the raftd of a process that has just ended to hand over its leadership.
func (o options) lockTimeout() time.Duration { return 3 * o.election() }

// The polling interval for changes that Raft does not announce.
const pollPause = 20 * time.Millisecond

// The most entries that share a sync, or a request to a follower.
const groupMax = 512

type node struct {
	options   options
	files     vfs.FS
	logger    hclog.Logger
	machine   *machine
	storage   *storage
	network   *network
	followers *followers
	quorum    *quorum
	raft      *raft.Raft
	// The committed entries up to this index are in the machine's backlog.
	queued      *watermark
	lastBarrier atomic.Pointer[committedBarrier]
	// How many transfers of the leadership are running.
	handovers atomic.Int32
	// Held while a snapshot is taken or the state is replaced.
	snapshotting sync.Mutex
	// Held while the leader changes the members.
	changing sync.Mutex
	// Why the last attempt to become a voter has failed.
	joinProblem atomic.Pointer[string]
	// What the last probes of the members have found, while no leader was known.
	leaderProblem atomic.Pointer[string]
}

func startNode(text []byte, m *machine, files vfs.FS) (*node, error) {
	n := &node{machine: m, files: files, queued: newWatermark()}
	if err := json.Unmarshal(text, &n.options); err != nil {
		return nil, err
	}
	n.logger = newLogger(n.options.ID)
	if err := n.start(); err != nil {
		return nil, err
	}
	return n, nil
}

func (n *node) listen() error {
	identity, err := loadIdentity(n.storage)
	if err != nil {
		return err
	}
	if n.network, err = listen(n.options, identity, n.logger); err != nil {
		return err
	}
	n.network.onRequest = func(id string) func() { return n.followers.onRequest(raft.ServerID(id)) }
	return nil
}

// open opens the folder and the port.
func (n *node) open() (isNew bool, err error) {
	o := n.options
	if n.storage, err = openStorage(n.files, o, n.logger); err != nil {
		return false, err
	}
	if err = n.listen(); err != nil {
		return false, err
	}
	switch isNew, err = n.storage.isNew(); {
	case err != nil:
	case !isNew:
		err = checkID(o, n.storage)
	case len(o.Bootstrap) == 0 && len(o.Join) == 0:
		err = fail(invalid, "%s has no state: set bootstrap to found a cluster, or join to join one", o.Dir)
	case len(o.Bootstrap) > 0 && o.Bootstrap[o.ID] != o.Advertise:
		err = fail(invalid, "bootstrap must have %s for %q", o.Advertise, o.ID)
	}
	if err != nil {
		return false, err
	}
	return isNew, n.storage.Set(keyID, []byte(o.ID))
}

func (n *node) start() error {
	isNew, err := n.open()
	if err != nil {
		return err
	}
	if err := n.startRaft(); err != nil {
		return err
	}
	if err := checkAddress(n.options, n.storage, n.members()); err != nil && !isNew {
		return err
	}
	// Raft has read the newest configuration from its snapshot and its log by now (NewRaft in api.go).
	if err := n.options.checkMayHaveMembers(); err != nil && len(n.otherMembers()) > 0 {
		return err
	}
	if err := n.storage.Set(keyAddress, []byte(n.options.Advertise)); err != nil {
		return err
	}
	n.network.takesRaft.Store(!isNew)
	go n.network.serve(n.answerPeer)
	go n.announceLeaders()
	go n.watchMachine()
	go n.snapshotRegularly()
	go func() {
		n.becomeVoter() // first, since both set the election timeout
		n.watchLeader()
	}()
	go n.agreeOnID()
	go n.explainMissingLeader()
	return nil
}

func (n *node) startRaft() (err error) {
	o := n.options
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(o.ID)
	config.Logger = raftLogger{n.logger}
	config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = o.election(), o.election(), o.election()
	if admitted, _ := n.storage.GetUint64(keyAdmitted); admitted > 0 {
		config.HeartbeatTimeout, config.ElectionTimeout = never, never
	}
	// An idle leader confirms the position of each follower at this interval, which a handover waits for.
	config.CommitTimeout = min(o.election()/10, config.CommitTimeout)
	config.BatchApplyCh, config.MaxAppendEntries = true, groupMax
	config.NoLegacyTelemetry = true
	config.ShutdownOnRemove = false
	config.TrailingLogs = o.EntriesKept
	config.SnapshotThreshold = math.MaxUint64 // snapshotRegularly decides
	config.SnapshotInterval = 24 * time.Hour
	t := newTransport(n.network, n.storage)
	n.followers, n.machine.onCommitted = t.followers, t.followers.onCommitted
	n.quorum = newQuorum(o, t.memberTransport)
	machine := trackedMachine{trimmingMachine{n.machine, n.storage, &t.raft}, n.queued}
	n.raft, err = raft.NewRaft(config, machine, n.storage, n.storage, n.storage, t)
	t.raft.Store(n.raft)
	return err
}

type member struct {
	ID      string `json:"id"`
	Address string `json:"address"`
	IsVoter bool   `json:"isVoter"`
}

// members returns the newest configuration, committed or not. It does not wait for Raft (GetConfiguration in api.go).
func (n *node) members() []member { return membersIn(n.raft.GetConfiguration().Configuration()) }

func membersIn(configuration raft.Configuration) []member {
	members := []member{}
	for _, server := range configuration.Servers {
		members = append(members, member{string(server.ID), string(server.Address), server.Suffrage == raft.Voter})
	}
	return members
}

func addressesOf(members []member) map[string]string {
	addresses := map[string]string{}
	for _, one := range members {
		addresses[one.ID] = one.Address
	}
	return addresses
}

func (n *node) otherMembers() []member { return without(n.members(), n.options.ID) }

func without(members []member, id string) []member {
	return slices.DeleteFunc(slices.Clone(members), func(one member) bool { return one.ID == id })
}

func votersOf(members []member) []member {
	return slices.DeleteFunc(slices.Clone(members), func(one member) bool { return !one.IsVoter })
}

func majorityOf(voters []member) int { return len(voters)/2 + 1 }

func (n *node) member(id string) (member, bool) {
	for _, one := range n.members() {
		if one.ID == id {
			return one, true
		}
	}
	return member{}, false
}

func (n *node) status() map[string]any {
	stats := n.raft.Stats()
	status := map[string]any{"state": stats["state"], "members": n.members(), "pid": os.Getpid()}
	for name, stat := range map[string]string{
		"term": "term", "commitIndex": "commit_index", "snapshotIndex": "last_snapshot_index",
	} {
		status[name], _ = strconv.ParseUint(stats[stat], 10, 64)
	}
	status["firstIndex"], _ = n.storage.FirstIndex()
	status["lastIndex"] = n.raft.LastIndex()
	if leader := n.workingLeaderAt(n.raft.Leader()); leader != "" {
		status["leader"] = leader
	}
	if problem := n.joinProblem.Load(); problem != nil {
		status["joinProblem"] = *problem
	}
	if id := n.clusterID(); id != "" {
		status["clusterId"] = id
	}
	if err := n.storage.disk.stall(); err != nil {
		status["diskProblem"] = err.Error()
	}
	n.addDiagnosis(status)
	return status
}
