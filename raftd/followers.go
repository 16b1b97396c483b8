package main

// Raft tells a follower of a commit only with the next entries, or after CommitTimeout (replicate in replication.go).
// A command or a read on that follower would wait for that, so the leader sends a request without entries instead.
//
// Safety: the request names the last entry that the follower has accepted in this term, and commits nothing beyond it.
// Its commit index comes from a committed entry of this same term. By Raft's Log Matching Property, all entries of this
// leader up to there are committed, even if it has lost its leadership since. Only a restore discards entries
// within a term, so a follower that has not reached the snapshot is not notified.

import (
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// followers tracks what the followers of this node have accepted, and tells them of commits.
type followers struct {
	transport               raft.Transport
	storage                 *storage
	mutex                   sync.Mutex
	byID                    map[raft.ServerID]*follower
	commitIndex, commitTerm uint64
}

type follower struct {
	address raft.ServerAddress
	// Has the follower's last entry as the previous one, and the commit index that it was sent.
	position    raft.AppendEntriesRequest
	acceptedAt  time.Time
	failedAt    time.Time
	isNotifying bool
}

func newFollowers(transport raft.Transport, s *storage) *followers {
	return &followers{transport: transport, storage: s, byID: map[raft.ServerID]*follower{}}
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
	f.address, f.position, f.acceptedAt = address, after(request), time.Now()
	fs.notify(id, f)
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
	if snapshot := fs.storage.trimmedFor.Load(); snapshot != nil && index < snapshot.Index {
		return
	}
	f.isNotifying, f.position.LeaderCommitIndex = true, index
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
