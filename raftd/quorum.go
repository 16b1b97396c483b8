package main

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A round asks just enough voters, and the others after this time.
const hedgeDelay = 2 * time.Millisecond

// quorum confirms the leadership of this node by a round of heartbeats.
type quorum struct {
	options   options
	transport raft.Transport

	mutex         sync.Mutex
	confirmations uint64
	// The number of each voter's latest confirmation. Those that have answered lately are asked first.
	latest map[string]uint64
	// A semaphore for each voter, so that requests to a silent one do not pile up.
	inFlight map[string]chan struct{}
}

func newQuorum(o options, transport raft.Transport) *quorum {
	return &quorum{options: o, transport: transport, latest: map[string]uint64{}, inFlight: map[string]chan struct{}{}}
}

// confirms says whether a majority of the voters was in the barrier's term, at some time during the call. The caller
// checks the term of this node.
func (q *quorum) confirms(ctx context.Context, voters []member, barrier committedBarrier) bool {
	unasked := q.byPreference(without(voters, q.options.ID))
	missing := majorityOf(voters) - (len(voters) - len(unasked))
	confirmed := make(chan bool, len(unasked))
	ask := func(count int) {
		for _, voter := range unasked[:count] {
			go func() { confirmed <- q.ask(ctx, voter, barrier) }()
		}
		unasked = unasked[count:]
	}
	undecided := len(unasked)
	ask(min(missing, undecided))
	for hedge := time.After(hedgeDelay); missing > 0 && missing <= undecided; {
		select {
		case isConfirmed := <-confirmed:
			if undecided--; isConfirmed {
				missing--
			}
		case <-hedge:
			ask(len(unasked))
		case <-ctx.Done():
			return false
		}
	}
	return missing == 0
}

// ask sends a new heartbeat. The transport has checked the voter's id.
func (q *quorum) ask(ctx context.Context, voter member, barrier committedBarrier) bool {
	semaphore := q.semaphoreOf(voter.ID)
	select {
	case semaphore <- struct{}{}:
		defer func() { <-semaphore }()
	case <-ctx.Done():
		return false
	}
	var response raft.AppendEntriesResponse
	request := heartbeatOf(q.options, barrier.term)
	err := q.transport.AppendEntries(raft.ServerID(voter.ID), raft.ServerAddress(voter.Address), request, &response)
	// A voter whose log ends before the barrier may have lost its disk, and with it a later term.
	if err != nil || !response.Success || response.Term != barrier.term || response.LastLog < barrier.index {
		return false
	}
	if ctx.Err() == nil {
		q.prefer(voter.ID)
	}
	return true
}

func (q *quorum) semaphoreOf(id string) chan struct{} {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if q.inFlight[id] == nil {
		q.inFlight[id] = make(chan struct{}, 1)
	}
	return q.inFlight[id]
}

func (q *quorum) prefer(id string) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.confirmations++
	q.latest[id] = q.confirmations
}

func (q *quorum) byPreference(voters []member) []member {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	slices.SortFunc(voters, func(a, b member) int { return cmp.Compare(q.latest[b.ID], q.latest[a.ID]) })
	return voters
}
