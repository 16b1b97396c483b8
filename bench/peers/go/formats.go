package main

import (
	"bytes"
	"encoding/json"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// Format encodes and decodes rows.
type Format struct {
	encoder func(*bytes.Buffer) func(*Row) error
	decoder func(*bytes.Reader) func(*Row) error
}

var asJSON = Format{
	encoder: func(buffer *bytes.Buffer) func(*Row) error {
		encoder := json.NewEncoder(buffer)
		return func(row *Row) error { return encoder.Encode(row) }
	},
	decoder: func(reader *bytes.Reader) func(*Row) error {
		decoder := json.NewDecoder(reader)
		return func(row *Row) error { return decoder.Decode(row) }
	},
}

var handle = &codec.MsgpackHandle{}

// The usual format of snapshots for programs with go-memdb and hashicorp/raft.
var asMsgpack = Format{
	encoder: func(buffer *bytes.Buffer) func(*Row) error {
		encoder := codec.NewEncoder(buffer, handle)
		return func(row *Row) error { return encoder.Encode(row) }
	},
	decoder: func(reader *bytes.Reader) func(*Row) error {
		decoder := codec.NewDecoder(reader, handle)
		return func(row *Row) error { return decoder.Decode(row) }
	},
}
