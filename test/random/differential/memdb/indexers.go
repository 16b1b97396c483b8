package main

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"sort"
	"strings"

	memdb "github.com/hashicorp/go-memdb"
)

// Indexers whose encoded keys have the order of their values: null, booleans, numbers, strings. The encoding of each
// part is self-delimiting, so an encoded key is a prefix of another one only if its parts are.

const (
	tagNull   = 1
	tagBool   = 2
	tagNumber = 3
	tagString = 4
)

func appendPart(key []byte, part interface{}) []byte {
	switch part := part.(type) {
	case nil:
		return append(key, tagNull)
	case bool:
		if part {
			return append(key, tagBool, 1)
		}
		return append(key, tagBool, 0)
	case int:
		return appendPart(key, float64(part))
	case float64:
		bits := math.Float64bits(part)
		if bits>>63 == 1 {
			bits = ^bits
		} else {
			bits |= 1 << 63
		}
		var bytes [8]byte
		binary.BigEndian.PutUint64(bytes[:], bits)
		return append(append(key, tagNumber), bytes[:]...)
	case string:
		return append(appendPrefix(key, part), 0, 1)
	}
	panic(fmt.Sprintf("unsupported key part: %#v", part))
}

// appendPrefix appends a string without its terminator.
func appendPrefix(key []byte, part string) []byte {
	return append(append(key, tagString), strings.ReplaceAll(part, "\x00", "\x00\xff")...)
}

func keyOf(parts []interface{}) []byte {
	key := []byte{}
	for _, part := range parts {
		key = appendPart(key, part)
	}
	return key
}

// A part returns a value of a row, or false if it is missing.
type part func(row *Row) (interface{}, bool)

// field returns a required field. A nil pointer is null.
func field(name string) part {
	return func(row *Row) (interface{}, bool) {
		value := reflect.ValueOf(row).Elem().FieldByName(name)
		if value.Kind() != reflect.Ptr {
			return value.Interface(), true
		}
		if value.IsNil() {
			return nil, true
		}
		return value.Elem().Interface(), true
	}
}

// optional returns an optional field, which is missing if its pointer is nil.
func optional(name string) part {
	get := field(name)
	return func(row *Row) (interface{}, bool) {
		value, _ := get(row)
		return value, value != nil
	}
}

// tuple is an index with one key per row.
type tuple struct {
	parts []part
	where func(*Row) bool
	lower bool
	raw   bool // the last part has no terminator, as LongestPrefix requires
}

func one(parts ...part) tuple   { return tuple{parts: parts} }
func lower(parts ...part) tuple { return tuple{parts: parts, lower: true} }
func raw(parts ...part) tuple   { return tuple{parts: parts, raw: true} }
func when(where func(*Row) bool, index tuple) tuple {
	index.where = where
	return index
}

func (t tuple) FromObject(object interface{}) (bool, []byte, error) {
	row := object.(*Row)
	if t.where != nil && !t.where(row) {
		return false, nil, nil
	}
	parts := []interface{}{}
	for _, part := range t.parts {
		value, ok := part(row)
		if !ok {
			return false, nil, nil
		}
		parts = append(parts, value)
	}
	key, err := t.FromArgs(parts...)
	return true, key, err
}

// FromArgs encodes a key or its leading parts.
func (t tuple) FromArgs(args ...interface{}) ([]byte, error) {
	if t.raw && len(args) == len(t.parts) {
		return t.PrefixFromArgs(args...)
	}
	return keyOf(folded(args, t.lower)), nil
}

// PrefixFromArgs encodes leading parts, the last of which is the prefix of a string.
func (t tuple) PrefixFromArgs(args ...interface{}) ([]byte, error) {
	return prefixKeyOf(folded(args, t.lower)), nil
}

func prefixKeyOf(parts []interface{}) []byte {
	last := len(parts) - 1
	return appendPrefix(keyOf(parts[:last]), parts[last].(string))
}

func folded(args []interface{}, lower bool) []interface{} {
	parts := make([]interface{}, len(args))
	for i, arg := range args {
		if text, ok := arg.(string); ok && lower {
			parts[i] = strings.ToLower(text)
		} else {
			parts[i] = arg
		}
	}
	return parts
}

// many is an index with several keys per row.
type many struct {
	keys  func(*Row) [][]interface{}
	lower bool
}

func each(keys func(*Row) [][]interface{}, lower bool) many { return many{keys, lower} }

func (m many) FromObject(object interface{}) (bool, [][]byte, error) {
	keys := [][]byte{}
	for _, parts := range m.keys(object.(*Row)) {
		keys = append(keys, keyOf(folded(parts, m.lower)))
	}
	return len(keys) > 0, keys, nil
}

func (m many) FromArgs(args ...interface{}) ([]byte, error) { return keyOf(folded(args, m.lower)), nil }

func (m many) PrefixFromArgs(args ...interface{}) ([]byte, error) {
	return prefixKeyOf(folded(args, m.lower)), nil
}

func elements(name string) func(*Row) [][]interface{} {
	return func(row *Row) (keys [][]interface{}) {
		for _, element := range reflect.ValueOf(row).Elem().FieldByName(name).Interface().([]string) {
			keys = append(keys, []interface{}{element})
		}
		return keys
	}
}

func entries(name string) func(*Row) [][]interface{} {
	return func(row *Row) (keys [][]interface{}) {
		for name, value := range reflect.ValueOf(row).Elem().FieldByName(name).Interface().(map[string]string) {
			keys = append(keys, []interface{}{name, value})
		}
		return keys
	}
}

func names(name string) func(*Row) [][]interface{} {
	return func(row *Row) (keys [][]interface{}) {
		for _, parts := range entries(name)(row) {
			keys = append(keys, parts[:1])
		}
		return keys
	}
}

// keysOf returns the keys of a row in an index, sorted, without the primary key that Insert appends.
func keysOf(index *Index, row *Row) (keys [][]byte) {
	var ok bool
	var err error
	switch indexer := index.Indexer.(type) {
	case memdb.SingleIndexer:
		var key []byte
		ok, key, err = indexer.FromObject(row)
		keys = [][]byte{key}
	case memdb.MultiIndexer:
		ok, keys, err = indexer.FromObject(row)
	}
	must(err)
	if !ok {
		return nil
	}
	sort.Slice(keys, func(i, j int) bool { return string(keys[i]) < string(keys[j]) })
	return keys
}
