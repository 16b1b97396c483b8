package main

import (
	"encoding/binary"
	"encoding/json"
	"errors"
)

// description is what a node says of itself when it is probed.
type description struct {
	ID         string `json:"id"`
	LastIndex  uint64 `json:"lastIndex"`
	HasPreVote bool   `json:"hasPreVote"`
}

// The data of a probe that asks for JSON. memoir 0.5 sends none, ignores it, and answers with an index and an id.
const inJSON = "json"

func (n *node) answerProbe(data []byte) ([]byte, error) {
	if string(data) != inJSON {
		return append(long(n.raft.LastIndex()), n.options.ID...), nil
	}
	return json.Marshal(description{ID: n.options.ID, LastIndex: n.raft.LastIndex(), HasPreVote: true})
}

func (p *peer) probe() (d description, err error) {
	reply, err := p.ask(p.patience(), kindProbe, []byte(inJSON))
	if err != nil {
		return d, err
	}
	// Indexes are below 2^53, so their first byte is 0.
	if len(reply) >= 8 && reply[0] == 0 {
		return description{ID: string(reply[8:]), LastIndex: binary.BigEndian.Uint64(reply)}, nil
	}
	if json.Unmarshal(reply, &d) != nil {
		return d, errors.New("this is not raftd")
	}
	return d, nil
}
