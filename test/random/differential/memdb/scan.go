package main

import (
	"bytes"
	"slices"

	memdb "github.com/hashicorp/go-memdb"
)

// A Range is memoir's Range.
type Range struct {
	Prefix     []interface{} `json:"prefix"`
	StartsWith []interface{} `json:"startsWith"`
	Gt         []interface{} `json:"gt"`
	Gte        []interface{} `json:"gte"`
	Lt         []interface{} `json:"lt"`
	Lte        []interface{} `json:"lte"`
	Reverse    bool          `json:"reverse"`
	Limit      *int          `json:"limit"`
}

// argsOf returns the parts of a key with the types that the index expects: JSON has only float64, IntFieldIndex needs
// int.
func argsOf(index *Index, parts []interface{}) []interface{} {
	if _, ok := index.Indexer.(*memdb.IntFieldIndex); ok && len(parts) > 0 {
		return []interface{}{int(parts[0].(float64))}
	}
	return parts
}

func from(index *Index, parts []interface{}) []byte {
	key, err := index.Indexer.FromArgs(argsOf(index, parts)...)
	must(err)
	return key
}

// scan returns the rows of a range, each once. go-memdb finds the start with a bound, a prefix index or an exact key,
// and iterates in the direction of the range. The rest of the range is applied by filtering the keys of the entries.
func scan(txn *memdb.Txn, table *Table, index *Index, r Range) []*Row {
	seen := map[*Row]bool{}
	rows := []*Row{}
	for _, row := range seek(txn, table, index, r) {
		if r.Limit != nil && len(rows) == *r.Limit {
			break
		}
		if !seen[row] {
			seen[row] = true
			rows = append(rows, row)
		}
	}
	return rows
}

// seek returns the row of every entry in a range, in the direction of the range.
func seek(txn *memdb.Txn, table *Table, index *Index, r Range) []*Row {
	var iter memdb.ResultIterator
	var err error
	var within func(entry []byte) bool
	low := r.Gte
	if low == nil {
		low = r.Gt
	}
	get := txn.Get
	if r.Reverse {
		get = txn.GetReverse
	}
	switch {
	// Lte cannot start here: ReverseLowerBound skips the entries that extend its bound by more parts or a primary key.
	case r.Reverse && len(r.Lt) > 0:
		bound := from(index, r.Lt)
		iter, err = txn.ReverseLowerBound(table.Name, index.Name, argsOf(index, r.Lt)...)
		within = func(entry []byte) bool { return bytes.Compare(entry, bound) <= 0 }
	case !r.Reverse && len(low) > 0:
		bound := from(index, low)
		iter, err = txn.LowerBound(table.Name, index.Name, argsOf(index, low)...)
		within = func(entry []byte) bool { return bytes.Compare(entry, bound) >= 0 }
	case len(r.StartsWith) > 0:
		prefix, fault := index.Indexer.(memdb.PrefixIndexer).PrefixFromArgs(r.StartsWith...)
		must(fault)
		iter, err = get(table.Name, index.Name+"_prefix", r.StartsWith...)
		within = func(entry []byte) bool { return bytes.HasPrefix(entry, prefix) }
	case len(r.Prefix) > 0:
		prefix := from(index, r.Prefix)
		iter, err = get(table.Name, index.Name, argsOf(index, r.Prefix)...)
		within = func(entry []byte) bool { return bytes.HasPrefix(entry, prefix) }
	default:
		iter, err = get(table.Name, index.Name)
		within = func([]byte) bool { return true }
	}
	must(err)
	// A range of a native index has one condition. The iterator applies it, except for the low end of a reverse scan.
	if isNative := table != &own || index.Native; isNative && (!r.Reverse || low == nil) {
		return drain(iter)
	}
	return filtered(iter, table, index, within, r)
}

func drain(iter memdb.ResultIterator) []*Row {
	rows := []*Row{}
	for object := iter.Next(); object != nil; object = iter.Next() {
		rows = append(rows, object.(*Row))
	}
	return rows
}

// filtered returns the rows whose entries are in a range. Iterators do not return keys, but every entry in order. So
// an entry is the first one of its row that is in the iterated range and comes after the previous entry.
func filtered(iter memdb.ResultIterator, table *Table, index *Index, within func([]byte) bool, r Range) []*Row {
	inRange := bounds(index, r)
	direction := 1
	if r.Reverse {
		direction = -1
	}
	rows := []*Row{}
	var last []byte
	for _, row := range drain(iter) {
		keys := keysOf(index, row)
		if r.Reverse {
			slices.Reverse(keys)
		}
		i := slices.IndexFunc(keys, func(key []byte) bool {
			entry := entryOf(table, index, row, key)
			return within(entry) && (last == nil || bytes.Compare(entry, last) == direction)
		})
		if i < 0 {
			panic("an entry that does not match its row")
		}
		if inRange(keys[i]) {
			rows = append(rows, row)
		}
		last = entryOf(table, index, row, keys[i])
	}
	return rows
}

// entryOf returns a key as go-memdb stores it: followed by the primary key, unless the index is unique.
func entryOf(table *Table, index *Index, row *Row, key []byte) []byte {
	if index.Unique {
		return key
	}
	return slices.Concat(key, keysOf(&table.Indexes[0], row)[0])
}

// bounds returns a function that checks if a key is in a range. A bound applies only to as many parts as it has.
func bounds(index *Index, r Range) func([]byte) bool {
	checks := []func([]byte) bool{}
	add := func(parts []interface{}, check func(key, bound []byte) bool) {
		if parts != nil {
			bound := from(index, parts)
			checks = append(checks, func(key []byte) bool { return check(key, bound) })
		}
	}
	add(r.Prefix, bytes.HasPrefix)
	add(r.Gt, func(key, bound []byte) bool { return bytes.Compare(key, bound) > 0 && !bytes.HasPrefix(key, bound) })
	add(r.Gte, func(key, bound []byte) bool { return bytes.Compare(key, bound) >= 0 })
	add(r.Lt, func(key, bound []byte) bool { return bytes.Compare(key, bound) < 0 })
	add(r.Lte, func(key, bound []byte) bool { return bytes.Compare(key, bound) < 0 || bytes.HasPrefix(key, bound) })
	if len(r.StartsWith) > 0 {
		prefix, err := index.Indexer.(memdb.PrefixIndexer).PrefixFromArgs(r.StartsWith...)
		must(err)
		checks = append(checks, func(key []byte) bool { return bytes.HasPrefix(key, prefix) })
	}
	return func(key []byte) bool {
		for _, check := range checks {
			if !check(key) {
				return false
			}
		}
		return true
	}
}
