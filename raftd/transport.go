package main

import (
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// transport carries Raft's requests. This file has those that a node sends, and incoming.go those that it receives.
type transport struct {
	*raft.NetworkTransport
	network   *network
	storage   *storage
	logger    hclog.Logger
	followers *followers
	incoming  chan raft.RPC
	raft      atomic.Pointer[raft.Raft] // nil until it has started
}

// Idle connections kept for each peer: for entries, heartbeats and commits.
const poolSize = 3

func newTransport(w *network, s *storage) *transport {
	t := &transport{network: w, storage: s, logger: w.logger, incoming: make(chan raft.RPC)}
	// Without a pipeline, entries gather while a follower writes, and all of them pass through AppendEntries below.
	t.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: w, Logger: w.logger, MaxPool: poolSize, MaxRPCsInFlight: 1, Timeout: w.options.request(),
	})
	t.followers = newFollowers(t.NetworkTransport, s)
	go t.receive()
	return t
}

// AppendEntries sends a large request in parts, since Raft limits only the number of its entries, and the timeout is
// for a whole request.
//
// Safety: each part is a request that Raft could have made itself, and commits no entry beyond its own last one.
func (t *transport) AppendEntries(
	id raft.ServerID, address raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) error {
	if isHeartbeat(request) {
		return t.deliver(id, address, request, response)
	}
	part := *request
	for _, entries := range splitBySize(request.Entries) {
		part.Entries = entries
		next := after(part)
		part.LeaderCommitIndex = min(request.LeaderCommitIndex, next.PrevLogEntry)
		if err := t.deliver(id, address, &part, response); err != nil || !response.Success {
			return err
		}
		t.followers.onAccepted(id, address, part)
		part = next
	}
	return nil
}

// isHeartbeat has the condition of handleCommand in net_transport.go.
func isHeartbeat(request *raft.AppendEntriesRequest) bool {
	return request.PrevLogEntry == 0 && len(request.Entries) == 0 && request.LeaderCommitIndex == 0
}

// after returns the request without entries that follows another.
func after(request raft.AppendEntriesRequest) raft.AppendEntriesRequest {
	if count := len(request.Entries); count > 0 {
		last := request.Entries[count-1]
		request.PrevLogEntry, request.PrevLogTerm, request.Entries = last.Index, last.Term, nil
	}
	return request
}

// deliver repeats a request until the follower answers, or this node is no longer its leader. If Raft saw the failures,
// it would pause for up to 10 s between attempts (replicateTo in replication.go).
//
// Safety: Raft tolerates requests that are delayed or duplicated, and it gets only the follower's own response.
func (t *transport) deliver(
	id raft.ServerID, address raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) error {
	for reportAt := time.Now(); ; time.Sleep(min(t.network.options.election()/10, redialPauseMax)) {
		err := t.NetworkTransport.AppendEntries(id, address, request, response)
		if err == nil || !t.leads(id, address, request.Term) {
			return err
		}
		if errors.As(err, &unreachable{}) {
			t.followers.onUnreachable(id)
		}
		if !isHeartbeat(request) && !time.Now().Before(reportAt) {
			t.logger.Error("cannot reach a follower, and keeps trying", "id", id, "address", address, "error", err)
			reportAt = time.Now().Add(time.Minute)
		}
	}
}

const redialPauseMax = 100 * time.Millisecond

func (t *transport) leads(id raft.ServerID, address raft.ServerAddress, term uint64) bool {
	isFollower := func(s raft.Server) bool { return s.ID == id && s.Address == address }
	return t.isIn(raft.Leader, term) &&
		slices.ContainsFunc(t.raft.Load().GetConfiguration().Configuration().Servers, isFollower)
}

func (t *transport) isIn(state raft.RaftState, term uint64) bool {
	r := t.raft.Load()
	return r != nil && r.State() == state && r.CurrentTerm() == term
}

// InstallSnapshot cannot repeat its request, since it has read the data. It reports a failure once the follower answers
// a heartbeat, so that Raft counts one failure, and tries again promptly.
func (t *transport) InstallSnapshot(
	id raft.ServerID, address raft.ServerAddress, request *raft.InstallSnapshotRequest,
	response *raft.InstallSnapshotResponse, data io.Reader,
) error {
	err := t.NetworkTransport.InstallSnapshot(id, address, request, response, data)
	if err != nil && t.leads(id, address, request.Term) {
		data.(io.Closer).Close() // the snapshot may have to be deleted meanwhile
		heartbeat := raft.AppendEntriesRequest{RPCHeader: request.RPCHeader, Term: request.Term}
		//lint:ignore SA1019 memoir 0.5 reads only this field
		heartbeat.Leader = request.Leader
		t.deliver(id, address, &heartbeat, &raft.AppendEntriesResponse{})
	}
	return err
}

// RequestPreVote grants the pre-vote of a running node of memoir 0.5, whose Raft would close the connection. Otherwise,
// a majority that includes such a node might never elect a leader. It probes each time, since a node can be rolled back.
//
// Safety: a pre-vote only permits an election, in which that node votes by the usual rules.
func (t *transport) RequestPreVote(
	id raft.ServerID, address raft.ServerAddress, request *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse,
) error {
	voter, err := t.network.peer(string(address)).probe()
	if err != nil {
		return err
	}
	if !voter.isLegacy {
		return pastClosedConns(func() error { return t.NetworkTransport.RequestPreVote(id, address, request, response) })
	}
	response.Term, response.Granted = request.Term, true
	return nil
}

func (t *transport) RequestVote(
	id raft.ServerID, address raft.ServerAddress, request *raft.RequestVoteRequest, response *raft.RequestVoteResponse,
) error {
	return pastClosedConns(func() error { return t.NetworkTransport.RequestVote(id, address, request, response) })
}

// pastClosedConns repeats a request until it has had a new connection. Raft's pool keeps closed ones (getPooledConn in
// net_transport.go), and each would cost a round of the election.
func pastClosedConns(send func() error) (err error) {
	for range poolSize + 1 {
		if err = send(); err == nil || errors.As(err, &unreachable{}) {
			break
		}
	}
	return err
}
