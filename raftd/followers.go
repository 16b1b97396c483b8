package main

// Raft tells a follower of a commit only with the next entries, or after CommitTimeout (replicate in replication.go).
// A command or a read on that follower would wait for that, so the leader sends a request without entries instead.
//
// Each commit that a follower hears of wakes its Node. So it hears of one immediately only if it has not for holdFor,
// or if it may be waiting: while the leader answers a request of it, and for a while afterwards.
//
// Safety: the request names the last entry that the follower has accepted in this term, and commits nothing beyond it.
// Its commit index comes from a committed entry of this same term. By Raft's Log Matching Property, all entries of this
// leader up to there are committed, even if it has lost its leadership since. A lower commit index is always safe.

import (
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// How long commits gather for a follower that does not wait for them.
	holdFor = 5 * time.Millisecond
	// How long a follower counts as waiting after a response, which can precede the commit that it is about.
	waitsFor = 100 * time.Millisecond
)

// followers tracks what the followers of this node have accepted, and tells them of commits.
type followers struct {
	transport               raft.Transport
	mutex                   sync.Mutex
	byID                    map[raft.ServerID]*follower
	commitIndex, commitTerm uint64
	// holdFor, except in tests.
	hold time.Duration
}

type follower struct {
	address raft.ServerAddress
	// Has the follower's last entry as the previous one, and the commit index that it was sent.
	position    raft.AppendEntriesRequest
	acceptedAt  time.Time
	failedAt    time.Time
	isNotifying bool
	// When the follower was last sent a higher commit index.
	toldAt time.Time
	// True while a timer runs for the end of a hold.
	isHeld bool
	// How many of its requests this node is answering, and when it has last answered one.
	requests   int
	answeredAt time.Time
}

// remainingHold says how long the follower is not told of commits.
func (fs *followers) remainingHold(f *follower) time.Duration {
	if f.requests > 0 || time.Since(f.answeredAt) < waitsFor {
		return 0
	}
	return max(0, fs.hold-time.Since(f.toldAt))
}

func newFollowers(transport raft.Transport) *followers {
	return &followers{transport: transport, byID: map[raft.ServerID]*follower{}, hold: holdFor}
}

// get needs the mutex.
func (fs *followers) get(id raft.ServerID) *follower {
	if fs.byID[id] == nil {
		fs.byID[id] = &follower{}
	}
	return fs.byID[id]
}

func (fs *followers) onUnreachable(id raft.ServerID) {
	fs.mutex.Lock()
	defer fs.mutex.Unlock()
	fs.get(id).failedAt = time.Now()
}

func (fs *followers) onAccepted(id raft.ServerID, address raft.ServerAddress, request raft.AppendEntriesRequest) {
	fs.mutex.Lock()
	defer fs.mutex.Unlock()
	f := fs.get(id)
	position := after(request)
	if position.Term == f.position.Term { // a notification may have overtaken the request
		told := max(position.LeaderCommitIndex, f.position.LeaderCommitIndex)
		position.LeaderCommitIndex = min(told, position.PrevLogEntry)
	}
	f.address, f.position, f.acceptedAt = address, position, time.Now()
	fs.notify(id, f)
}

// onRequest notes a follower's request for the leader, until the function that it returns is called.
func (fs *followers) onRequest(id raft.ServerID) func() {
	fs.mutex.Lock()
	defer fs.mutex.Unlock()
	f := fs.get(id)
	f.requests++
	fs.notify(id, f)
	return func() {
		fs.mutex.Lock()
		defer fs.mutex.Unlock()
		f.requests, f.answeredAt = f.requests-1, time.Now()
	}
}

// commitFor lowers the commit index of a request while the follower's hold lasts.
func (fs *followers) commitFor(id raft.ServerID, index uint64) uint64 {
	fs.mutex.Lock()
	defer fs.mutex.Unlock()
	f := fs.get(id)
	if index <= f.position.LeaderCommitIndex {
		return index
	}
	if fs.remainingHold(f) > 0 {
		return f.position.LeaderCommitIndex
	}
	f.toldAt = time.Now()
	return index
}

// requestFor returns the request that can carry an entry, if the follower has accepted the previous one in its term.
func (fs *followers) requestFor(server raft.Server, entry *raft.Log) (raft.AppendEntriesRequest, bool) {
	fs.mutex.Lock()
	defer fs.mutex.Unlock()
	f := fs.get(server.ID)
	isNext := f.position.Term == entry.Term && f.position.PrevLogEntry+1 == entry.Index
	return f.position, isNext && f.address == server.Address
}

func (fs *followers) onCommitted(entry *raft.Log) {
	fs.mutex.Lock()
	defer fs.mutex.Unlock()
	fs.commitIndex, fs.commitTerm = entry.Index, entry.Term
	for id, f := range fs.byID {
		fs.notify(id, f)
	}
}

// notify sends the commit index if that lets the follower apply more. The caller holds the mutex.
func (fs *followers) notify(id raft.ServerID, f *follower) {
	index := min(fs.commitIndex, f.position.PrevLogEntry)
	if f.isNotifying || f.position.Term != fs.commitTerm || index <= f.position.LeaderCommitIndex {
		return
	}
	if wait := fs.remainingHold(f); wait > 0 {
		fs.notifyAfter(wait, id, f)
		return
	}
	f.isNotifying, f.position.LeaderCommitIndex, f.toldAt = true, index, time.Now()
	address, request := f.address, f.position
	go func() {
		// If this fails, Raft's next request has the index.
		fs.transport.AppendEntries(id, address, &request, &raft.AppendEntriesResponse{})
		fs.mutex.Lock()
		defer fs.mutex.Unlock()
		f.isNotifying = false
		fs.notify(id, f)
	}()
}

// notifyAfter needs the mutex.
func (fs *followers) notifyAfter(wait time.Duration, id raft.ServerID, f *follower) {
	if f.isHeld {
		return
	}
	f.isHeld = true
	time.AfterFunc(wait, func() {
		fs.mutex.Lock()
		defer fs.mutex.Unlock()
		f.isHeld = false
		fs.notify(id, f)
	})
}

// successor returns a voter that has confirmed, after a time, that it has the log up to an index; nil if none has yet.
// It fails if all have been unreachable since then.
func (fs *followers) successor(voters []member, index uint64, since time.Time) (*member, error) {
	fs.mutex.Lock()
	defer fs.mutex.Unlock()
	err := errors.New("no other voter answers")
	// In random order, so that two nodes that keep stepping down do not just choose each other.
	for _, i := range rand.Perm(len(voters)) {
		voter := voters[i]
		f := fs.get(raft.ServerID(voter.ID))
		if f.failedAt.After(since) && f.failedAt.After(f.acceptedAt) {
			continue
		}
		if f.acceptedAt.After(since) && f.position.PrevLogEntry >= index {
			return &voter, nil
		}
		err = nil
	}
	return nil, err
}
