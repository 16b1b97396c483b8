package main

// Recovery appends a configuration with one voter to the log of a stopped node. Raft's own RecoverCluster (api.go)
// needs the state machine, and replaces the whole log by a snapshot.

import (
	"cmp"
	"encoding/json"
	"math"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

type recoveryRequest struct {
	Dir, Advertise string
	Entry          []byte // nil for none
}

type recovery struct {
	ID        string   `json:"id"`
	Address   string   `json:"address"`
	ClusterID string   `json:"clusterId"`
	LastIndex uint64   `json:"lastIndex"`
	Removed   []string `json:"removed"`
}

func recoverFolder(text []byte) ([]byte, error) {
	var request recoveryRequest
	if err := json.Unmarshal(text, &request); err != nil {
		return nil, failure{invalid, err}
	}
	path := filepath.Join(request.Dir, logFileName)
	if _, err := os.Stat(path); err != nil {
		return nil, fail(invalid, "%s is not the Raft folder of a node: %v", request.Dir, err)
	}
	logger := hclog.New(&hclog.LoggerOptions{Level: hclog.Error})
	s, err := openStorage(vfs.Default, options{Dir: request.Dir, ElectionMs: 1000}, logger)
	if err == nil {
		defer s.close()
	}
	if known, _ := err.(failure); known.code == locked {
		return nil, fail(locked, "a node is running on %s: stop it first", request.Dir)
	}
	if err != nil {
		return nil, fail(invalid, "cannot open %s: %v", path, err)
	}
	result, err := s.recover(request)
	if err != nil {
		return nil, err
	}
	return json.Marshal(result)
}

func (s *storage) recover(request recoveryRequest) (*recovery, error) {
	end, err := s.findEnd()
	if err != nil {
		return nil, err
	}
	id, _ := s.Get(keyID)
	address, _ := s.Get(keyAddress)
	if end.Index == 0 || id == nil || address == nil {
		return nil, fail(invalid, "%s has no state of a member to recover", request.Dir)
	}
	c := newCluster()
	result := &recovery{string(id), cmp.Or(request.Advertise, string(address)), c.ID, 0, []string{}}
	for _, server := range end.Configuration.Servers {
		if string(server.ID) != result.ID {
			result.Removed = append(result.Removed, string(server.ID))
		}
	}
	term, _ := s.GetUint64(keyTerm)
	term = max(term, end.Term) + 1
	alone := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{voterAt(result.ID, result.Address)}})
	entries := []*raft.Log{{Index: end.Index + 1, Term: term, Type: raft.LogConfiguration, Data: alone}}
	if request.Entry != nil {
		entries = append(entries, &raft.Log{Index: end.Index + 2, Term: term, Type: raft.LogCommand, Data: request.Entry})
	}
	result.LastIndex = entries[len(entries)-1].Index
	clusterText, _ := json.Marshal(c)
	// Each step is atomic. The first cuts the node off from its old cluster, and only the last lets it lead alone.
	for _, step := range []func() error{
		func() error { return s.Set(keyCluster, clusterText) },
		func() error { return s.SetUint64(keyTerm, term) },
		func() error { return s.Set(keyAddress, []byte(result.Address)) },
		func() error { return s.SetUint64(keyAdmitted, 0) },
		func() error { return s.DeleteRange(end.Index+1, math.MaxUint64) },
		func() error { return s.logStore.StoreLogs(entries) },
	} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	return result, nil
}

// findEnd returns the last index, its term, and the newest configuration. It ignores entries that follow a snapshot of
// a later term: a former leader can still have those (see trimmingMachine), and they were never committed.
func (s *storage) findEnd() (end raft.SnapshotMeta, err error) {
	snapshots, err := s.List()
	if err != nil {
		return end, err
	}
	if len(snapshots) > 0 {
		end = *snapshots[0]
	}
	last, err := s.LastIndex()
	for end.Index < last {
		var entry raft.Log
		if err := s.GetLog(end.Index+1, &entry); err != nil {
			return end, fail(invalid, "cannot read entry %d of Raft's log: %v", end.Index+1, err)
		}
		if !extend(&end, &entry) {
			break
		}
	}
	return end, err
}

// extend moves the end of a log to the entry after it, unless that has an earlier term.
func extend(end *raft.SnapshotMeta, entry *raft.Log) bool {
	if entry.Term < end.Term {
		return false
	}
	end.Index, end.Term = entry.Index, entry.Term
	if entry.Type == raft.LogConfiguration {
		end.Configuration = raft.DecodeConfiguration(entry.Data)
	}
	return true
}
