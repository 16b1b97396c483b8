package main

// How Pebble is configured, and how its failures reach the operator. File names are those of Pebble 2.1.7.

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
)

func (f *logFolder) openPebble(path string, isReadOnly bool) (*pebble.DB, error) {
	logger := pebbleLogger{f.logger, path}
	o := &pebble.Options{
		FS: f.files, Logger: logger, ReadOnly: isReadOnly,
		// A journal of this format records how far it was synced, which reveals most damage (record/record.go).
		FormatMajorVersion: pebble.FormatWALSyncChunks,
		// A small table is flushed with a short pause. Journals are also reused sooner, and then sync no metadata.
		MemTableSize: 2 << 20,
		// With the default of 2, an append waits whenever the previous table is still being written.
		MemTableStopWritesThreshold: 16,
		// An idle node frees the space of deleted entries, too.
		FlushDelayDeleteRange: 10 * time.Second,
	}
	// Most entries are deleted without being read again.
	o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionNone })
	o.Levels[0].BlockSize = 32 << 10
	if isReadOnly {
		// By default, damage calls Fatalf (EnsureDefaults in event.go). The read returns it, too.
		o.EventListener = &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}
	}
	return pebble.Open(path, o)
}

// damageOf adds the remedy to an error of reading the log, unless the system has refused the access.
func damageOf(path string, err error) error {
	if code, isOfSystem := errors.AsType[syscall.Errno](err); isOfSystem && code != syscall.EIO && !isMissing(code) {
		return fmt.Errorf("cannot read %s: %w", path, err)
	}
	reason, _, _ := strings.Cut(err.Error(), "\n")
	return fail(damaged, "%s is damaged (%s). Move this node's folders away, and let it join its cluster again. "+
		"If it is the only member, restore a backup", path, reason)
}

func isMissing(code syscall.Errno) bool { return errors.Is(code, fs.ErrNotExist) }

type pebbleLogger struct {
	logger hclog.Logger
	path   string
}

func (pebbleLogger) Infof(string, ...any) {}

func (l pebbleLogger) Errorf(format string, values ...any) {
	l.logger.Error(fmt.Sprintf(format, values...))
}

// Fatalf must not return, or a failed commit would succeed (applyInternal in db.go). A failed write has ended the
// process before it gets here.
func (l pebbleLogger) Fatalf(format string, values ...any) {
	fatal(l.logger, damageOf(l.path, fmt.Errorf(format, values...)).Error())
}

// haltingFS ends the process when a write fails. Pebble would end it without the reason if it cannot begin a journal
// (rotateWAL in db.go panics while its caller unlocks a mutex), and would repeat a failed flush for ever.
type haltingFS struct {
	vfs.FS
	logger hclog.Logger
}

func haltUnlessWritten(logger hclog.Logger, err error) error {
	if err != nil {
		const remedy = "Make room on the disk or repair it, and restart this node"
		fatal(logger, fmt.Sprintf("cannot write to the log: %v. %s", err, remedy))
	}
	return nil
}

func (h haltingFS) wrap(file vfs.File, err error) (vfs.File, error) {
	return haltingFile{file, h.logger}, haltUnlessWritten(h.logger, err)
}

func (h haltingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return h.wrap(h.FS.Create(name, category))
}

func (h haltingFS) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return h.wrap(h.FS.ReuseForWrite(old, name, category))
}

func (h haltingFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return h.wrap(h.FS.OpenReadWrite(name, category, o...))
}

// OpenDir returns its own failure, which is no failed write.
func (h haltingFS) OpenDir(name string) (vfs.File, error) {
	dir, err := h.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return h.wrap(dir, nil)
}

func (h haltingFS) MkdirAll(name string, mode fs.FileMode) error {
	return haltUnlessWritten(h.logger, h.FS.MkdirAll(name, mode))
}

func (h haltingFS) Rename(old, name string) error {
	return haltUnlessWritten(h.logger, h.FS.Rename(old, name))
}

func (h haltingFS) Unwrap() vfs.FS { return h.FS }

// haltingFile lets Preallocate fail, which is only an optimisation (Write in vfs/syncing_file.go).
type haltingFile struct {
	vfs.File
	logger hclog.Logger
}

func (h haltingFile) Write(data []byte) (int, error) {
	n, err := h.File.Write(data)
	return n, haltUnlessWritten(h.logger, err)
}

func (h haltingFile) WriteAt(data []byte, offset int64) (int, error) {
	n, err := h.File.WriteAt(data, offset)
	return n, haltUnlessWritten(h.logger, err)
}

func (h haltingFile) SyncTo(length int64) (bool, error) {
	isFull, err := h.File.SyncTo(length)
	return isFull, haltUnlessWritten(h.logger, err)
}

func (h haltingFile) Sync() error { return haltUnlessWritten(h.logger, h.File.Sync()) }

func (h haltingFile) SyncData() error { return haltUnlessWritten(h.logger, h.File.SyncData()) }

func (h haltingFile) Close() error { return haltUnlessWritten(h.logger, h.File.Close()) }
