// A state machine as programs with hashicorp/raft have it: entries in msgpack, applied to go-memdb. It does the work of
// ../machine.ts on the same rows and indexes, and prints what it measured as one line of JSON.
//
// The files that it shares with bench/peers are symbolic links.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"time"

	memdb "github.com/hashicorp/go-memdb"
	"github.com/hashicorp/go-msgpack/v2/codec"
)

const (
	create = byte(0)
	move   = byte(1)

	chunk    = 10000
	warmRows = 5000
)

type Move struct {
	ID       string `codec:"id"`
	Status   string `codec:"status"`
	Priority int    `codec:"priority"`
}

var handle = &codec.MsgpackHandle{}

func encode(kind byte, value interface{}) []byte {
	buffer := bytes.NewBuffer([]byte{kind})
	must(codec.NewEncoder(buffer, handle).Encode(value))
	return buffer.Bytes()
}

type rejection struct{ code, message string }

func (r *rejection) Error() string { return r.code + ": " + r.message }

type FSM struct{ db *memdb.MemDB }

func newFSM() *FSM {
	db, err := memdb.NewMemDB(schema())
	must(err)
	return &FSM{db}
}

func (f *FSM) Apply(entry []byte) interface{} {
	txn := f.db.Txn(true)
	answer := apply(txn, entry)
	if _, failed := answer.(error); failed {
		txn.Abort()
		return answer
	}
	txn.Commit()
	return answer
}

func apply(txn *memdb.Txn, entry []byte) interface{} {
	switch entry[0] {
	case create:
		row := &Row{}
		must(codec.NewDecoderBytes(entry[1:], handle).Decode(row))
		if found, err := txn.First("tasks", "id", row.ID); err != nil || found != nil {
			return &rejection{"UniqueViolation", row.ID}
		}
		if found, err := txn.First("tasks", "name", row.Namespace, row.Name); err != nil || found != nil {
			return &rejection{"UniqueViolation", row.Name}
		}
		must(txn.Insert("tasks", row))
		return row.ID
	case move:
		var to Move
		must(codec.NewDecoderBytes(entry[1:], handle).Decode(&to))
		found, err := txn.First("tasks", "id", to.ID)
		must(err)
		if found == nil {
			return &rejection{"RowNotFound", to.ID}
		}
		row := *found.(*Row)
		if row.Status == "aborted" {
			return &rejection{"Aborted", to.ID}
		}
		row.Status, row.Priority = to.Status, to.Priority
		must(txn.Insert("tasks", &row))
		return row.Priority
	}
	return errors.New("unknown command")
}

// The i-th move, as in ../machine.ts.
func moveOf(i, rows int) Move {
	return Move{rowOf((i * 7919) % rows).ID, statuses[i%len(statuses)], (i * 31) % 1000}
}

// Applies entries one by one, and returns the nanoseconds for each. They are encoded in chunks, which is not timed.
func (f *FSM) run(count int, dataOf func(int) []byte) float64 {
	var took time.Duration
	for from := 0; from < count; from += chunk {
		entries := make([][]byte, min(chunk, count-from))
		for i := range entries {
			entries[i] = dataOf(from + i)
		}
		begin := time.Now()
		for _, entry := range entries {
			f.Apply(entry)
		}
		took += time.Since(begin)
	}
	return float64(took.Nanoseconds()) / float64(count)
}

// Creates and changes rows.
func (f *FSM) pass(rows int) map[string]float64 {
	created := f.run(rows, func(i int) []byte { row := rowOf(i); return encode(create, &row) })
	moved := f.run(rows, func(i int) []byte { to := moveOf(i, rows); return encode(move, &to) })
	return map[string]float64{"create": created, "move": moved}
}

func (f *FSM) checksum() float64 {
	rows, err := f.db.Txn(false).Get("tasks", "id")
	must(err)
	sum := 0
	for row := rows.Next(); row != nil; row = rows.Next() {
		sum += row.(*Row).Priority
	}
	return float64(sum)
}

func main() {
	rows := flag.Int("rows", 100000, "rows")
	flag.Parse()
	warmUp(func() map[string]float64 { return newFSM().pass(min(warmRows, *rows)) })
	runtime.GC()
	fsm := newFSM()
	figures := fsm.pass(*rows)
	figures["checksum"] = fsm.checksum()
	text, err := json.Marshal(map[string]interface{}{"figures": figures})
	must(err)
	fmt.Println(string(text))
}
