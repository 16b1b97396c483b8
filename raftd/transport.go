package main

import (
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// transport carries Raft's requests. This file has those that a node sends, and incoming.go those that it receives.
type transport struct {
	memberTransport
	network   *network
	storage   *storage
	logger    hclog.Logger
	followers *followers
	incoming  chan raft.RPC
	raft      atomic.Pointer[raft.Raft] // nil until it has started
	// The ids of the followers to which a request with entries keeps failing.
	stuck sync.Map
	// The *earlyRequest to each follower that Raft has not asked for yet, by id.
	early sync.Map
}

// Idle connections kept for each peer: for entries, heartbeats, commits and reads.
const poolSize = 4

func newTransport(w *network, s *storage) *transport {
	t := &transport{network: w, storage: s, logger: w.logger, incoming: make(chan raft.RPC)}
	// Without a pipeline, entries gather while a follower writes, and all of them pass through AppendEntries below.
	// Without a timeout, Raft leaves the deadlines to the connections (deadlines.go).
	t.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: w, Logger: raftLogger{w.logger}, MaxPool: poolSize, MaxRPCsInFlight: 1,
	})
	t.followers = newFollowers(t.memberTransport)
	s.beforeStore = t.sendEarly
	go t.receive()
	return t
}

// AppendEntries sends a large request in parts, since Raft limits only the number of its entries, and a failure
// repeats a whole request.
//
// Safety: each part is a request that Raft could have made itself, and commits no entry beyond its own last one.
func (t *transport) AppendEntries(
	id raft.ServerID, address raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) error {
	if isHeartbeat(request) {
		return t.deliver(id, address, request, response, nil)
	}
	part, rest := *request, request.Entries
	for early := t.takeEarly(id, address, request); ; early = nil {
		if early != nil {
			part = early.request
		} else {
			part.Entries = splitBySize(rest)[0]
			part.LeaderCommitIndex = t.followers.commitFor(id, min(request.LeaderCommitIndex, after(part).PrevLogEntry))
		}
		if err := t.deliver(id, address, &part, response, early); err != nil || !response.Success {
			return err
		}
		t.followers.onAccepted(id, address, part)
		if rest, part = rest[len(part.Entries):], after(part); len(rest) == 0 {
			return nil
		}
	}
}

// isHeartbeat has the condition of handleCommand in net_transport.go.
func isHeartbeat(request *raft.AppendEntriesRequest) bool {
	return request.PrevLogEntry == 0 && len(request.Entries) == 0 && request.LeaderCommitIndex == 0
}

func heartbeatOf(leader options, term uint64) *raft.AppendEntriesRequest {
	address := []byte(leader.Advertise)
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.ID), Addr: address}
	return &raft.AppendEntriesRequest{RPCHeader: header, Term: term}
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
// it would pause for up to 10 s between attempts (replicateTo in replication.go). If the request was sent early, that
// is the first attempt.
//
// Safety: Raft tolerates requests that are delayed or duplicated, and it gets only the follower's own response.
func (t *transport) deliver(
	id raft.ServerID, address raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
	early *earlyRequest,
) error {
	begin := time.Now()
	if !isHeartbeat(request) {
		defer t.stuck.Delete(id)
	}
	for reportAt := begin; ; time.Sleep(t.retryPause()) {
		err := t.checkProgress(id, request)
		if err == nil && early != nil {
			err = early.await(response)
		} else if err == nil {
			err = t.memberTransport.AppendEntries(id, address, request, response)
		}
		early = nil
		if err == nil || !t.leads(id, address, request.Term) {
			return err
		}
		if errors.As(err, &unreachable{}) {
			t.followers.onUnreachable(id)
		}
		if isHeartbeat(request) {
			continue
		}
		if time.Since(begin) > t.network.options.silence() {
			t.stuck.Store(id, true)
		}
		if !time.Now().Before(reportAt) {
			level := levelAfter(time.Since(begin))
			t.logger.Log(level, "cannot reach a follower, and keeps trying", "id", id, "address", address, "error", err)
			reportAt = time.Now().Add(time.Minute)
		}
	}
}

// checkProgress withholds the requests that would keep a leader in office although it cannot commit: all while its disk
// is stalled, and the heartbeats to a follower that gets no entries, as on a path that drops large packets.
func (t *transport) checkProgress(id raft.ServerID, request *raft.AppendEntriesRequest) error {
	if _, isStuck := t.stuck.Load(id); isStuck && isHeartbeat(request) {
		return errors.New("the follower takes no entries")
	}
	return t.storage.disk.stall()
}

const redialPauseMax = 100 * time.Millisecond

func (t *transport) retryPause() time.Duration {
	return min(t.network.options.election()/10, redialPauseMax)
}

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
	err := t.memberTransport.InstallSnapshot(id, address, request, response, data)
	if err != nil && t.leads(id, address, request.Term) {
		data.(io.Closer).Close() // the snapshot may have to be deleted meanwhile
		t.deliver(id, address, heartbeatOf(t.network.options, request.Term), &raft.AppendEntriesResponse{}, nil)
	}
	return err
}

// RequestPreVote repeats a refused request for a while, if the voter cannot win the election itself.
func (t *transport) RequestPreVote(
	id raft.ServerID, address raft.ServerAddress, request *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse,
) error {
	voter, err := t.network.member(member{ID: string(id), Address: string(address)}).probe()
	if err != nil {
		return err
	}
	// A voter refuses until it misses the leader, too. It then wins the election itself, unless its log is shorter. In
	// that case, Raft would ask it again only after another timeout.
	isBehind := voter.LastIndex < request.LastLogIndex
	for deadline := time.Now().Add(t.network.options.election() / 2); ; {
		err := pastClosedConns(func() error { return t.memberTransport.RequestPreVote(id, address, request, response) })
		if err != nil || response.Granted || !isBehind || time.Now().After(deadline) {
			return err
		}
		if time.Sleep(t.retryPause()); !t.isIn(raft.Candidate, request.Term-1) {
			return nil
		}
	}
}

func (t *transport) RequestVote(
	id raft.ServerID, address raft.ServerAddress, request *raft.RequestVoteRequest, response *raft.RequestVoteResponse,
) error {
	return pastClosedConns(func() error { return t.memberTransport.RequestVote(id, address, request, response) })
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
