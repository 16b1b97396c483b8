package main

import (
	"reflect"
	"testing"

	"github.com/hashicorp/raft"
)

// request has an entry of each of the terms after the previous entry.
func request(previous, previousTerm, commit uint64, terms ...uint64) raft.AppendEntriesRequest {
	entries := []*raft.Log{}
	for i, term := range terms {
		entries = append(entries, &raft.Log{Index: previous + 1 + uint64(i), Term: term})
	}
	return raft.AppendEntriesRequest{
		PrevLogEntry: previous, PrevLogTerm: previousTerm, LeaderCommitIndex: commit, Entries: entries,
	}
}

func unchecked(r raft.AppendEntriesRequest) raft.AppendEntriesRequest {
	r.PrevLogEntry = 0
	return r
}

var snapshotAt10 = &raft.SnapshotMeta{Index: 10, Term: 3}

func TestSkipsCoveredEntries(t *testing.T) {
	for name, one := range map[string]struct{ given, want raft.AppendEntriesRequest }{
		"after the snapshot":       {request(11, 3, 12, 3), request(11, 3, 12, 3)},
		"right after the snapshot": {request(10, 3, 12, 3, 4), unchecked(request(10, 3, 12, 3, 4))},
		"across the snapshot":      {request(8, 2, 12, 2, 3, 3, 4), unchecked(request(10, 2, 12, 3, 4))},
		"up to the snapshot":       {request(8, 2, 99, 2, 3), request(0, 2, 10)},
		"before the snapshot":      {request(0, 0, 99, 1, 1), request(0, 0, 2)},
	} {
		if !skipCovered(&one.given, snapshotAt10) || !reflect.DeepEqual(one.given, one.want) {
			t.Errorf("%s: got %+v, want %+v", name, one.given, one.want)
		}
	}
}

func TestFindsContradictions(t *testing.T) {
	for name, given := range map[string]raft.AppendEntriesRequest{
		"a later term before the snapshot": request(7, 3, 9, 4),
		"another term at the snapshot":     request(9, 2, 11, 2, 4),
	} {
		if skipCovered(&given, snapshotAt10) || given.PrevLogEntry == 0 {
			t.Errorf("%s: got %+v", name, given)
		}
	}
}
