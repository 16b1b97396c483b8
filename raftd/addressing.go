package main

// Raft counts a response for the member that it has meant to reach, whichever node has answered. Behind a stale address,
// one node would count twice. So a connection is for one member, whose id is checked in the greeting.

import (
	"io"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// memberTransport adds the member's id to each address, which is all that Raft dials and pools its connections by
// (getConn in net_transport.go).
type memberTransport struct{ *raft.NetworkTransport }

// An address has no space.
func target(id raft.ServerID, address raft.ServerAddress) raft.ServerAddress {
	return address + " " + raft.ServerAddress(id)
}

func (w *network) Dial(target raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	address, id, _ := strings.Cut(string(target), " ")
	conn, err := w.member(member{ID: id, Address: address}).dial()
	if err != nil {
		return nil, err
	}
	return timedConn{conn, w.options.request()}, nil
}

func (t memberTransport) AppendEntries(
	id raft.ServerID, to raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) error {
	return t.NetworkTransport.AppendEntries(id, target(id, to), request, response)
}

func (t memberTransport) RequestPreVote(
	id raft.ServerID, to raft.ServerAddress, request *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse,
) error {
	return t.NetworkTransport.RequestPreVote(id, target(id, to), request, response)
}

func (t memberTransport) RequestVote(
	id raft.ServerID, to raft.ServerAddress, request *raft.RequestVoteRequest, response *raft.RequestVoteResponse,
) error {
	return t.NetworkTransport.RequestVote(id, target(id, to), request, response)
}

func (t memberTransport) TimeoutNow(
	id raft.ServerID, to raft.ServerAddress, request *raft.TimeoutNowRequest, response *raft.TimeoutNowResponse,
) error {
	return t.NetworkTransport.TimeoutNow(id, target(id, to), request, response)
}

func (t memberTransport) InstallSnapshot(
	id raft.ServerID, to raft.ServerAddress, request *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse,
	data io.Reader,
) error {
	return t.NetworkTransport.InstallSnapshot(id, target(id, to), request, response, data)
}
