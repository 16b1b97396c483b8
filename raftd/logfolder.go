package main

// The file raft.db names the folder of Pebble that has the log: log-1, log-2 and so on. A new log, a migration and a
// rewrite each fill the next folder, and then replace raft.db by one rename, so a crash leaves the old log or the new.
//
// raft.db also has the number of the newest synced write (see contents.go). That number is written after the sync, and
// is not synced itself: after a power failure it can be too low, but it is never too high.

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"regexp"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
)

const (
	logFileName  = "raft.db"
	lockFileName = "raft.lock"
	// The text of raft.db before its checksum. It has a fixed length, and fits into one sector of a disk.
	pointerFormat = "memoir raft log 1 %016x %016x "
)

var (
	errLocked      = errors.New("another process has the log")
	generationName = regexp.MustCompile(`^log-\d+$`)
)

// logFolder is the locked folder of a node, without its snapshots.
type logFolder struct {
	files       vfs.FS
	dir         string
	logger      hclog.Logger
	lockTimeout time.Duration
	lock        io.Closer
	// True if raft.db is still a log of Bolt.
	hasBolt bool
	// What raft.db says. The generation 0 has no folder.
	generation, writes uint64
	pointer            vfs.File // raft.db, once a write has needed it
}

func openLogFolder(files vfs.FS, dir string, lockTimeout time.Duration, logger hclog.Logger) (*logFolder, error) {
	f := &logFolder{files: haltingFS{files, logger}, dir: dir, logger: logger, lockTimeout: lockTimeout}
	if err := f.acquire(); err != nil {
		return nil, err
	}
	if err := f.readPointer(); err != nil {
		return nil, errors.Join(err, f.close())
	}
	return f, nil
}

func (f *logFolder) acquire() (err error) {
	for deadline := time.Now().Add(f.lockTimeout); ; time.Sleep(pollPause) {
		f.lock, err = f.files.Lock(f.path(lockFileName))
		// Only a failure to create the file has a path (Lock in Pebble's vfs/file_lock_unix.go).
		if _, hasPath := errors.AsType[*fs.PathError](err); err == nil || hasPath {
			return err
		}
		if time.Now().After(deadline) {
			return errLocked
		}
	}
}

func (f *logFolder) path(name string) string { return f.files.PathJoin(f.dir, name) }

func (f *logFolder) pathOf(generation uint64) string { return f.path(fmt.Sprint("log-", generation)) }

func (f *logFolder) current() string { return f.pathOf(f.generation) }

func pointerText(generation, writes uint64) []byte {
	text := fmt.Appendf(nil, pointerFormat, generation, writes)
	return fmt.Appendf(text, "%08x\n", crc32.Checksum(text, castagnoli))
}

// logFileBytes returns the size of raft.db; 0 if there is none.
func logFileBytes(files vfs.FS, dir string) (int64, error) {
	info, err := files.Stat(files.PathJoin(dir, logFileName))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (f *logFolder) readPointer() error {
	size, err := logFileBytes(f.files, f.dir)
	if f.hasBolt = size >= boltBytesMin; err != nil || f.hasBolt {
		return err
	}
	if size == 0 {
		return f.createPointer()
	}
	path := f.path(logFileName)
	file, err := f.files.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	text, err := io.ReadAll(file)
	if err != nil {
		return err
	}
	fmt.Sscanf(string(text), pointerFormat, &f.generation, &f.writes) // a failure shows in the comparison
	if string(text) != string(pointerText(f.generation, f.writes)) {
		return damageOf(path, errors.New("it has a wrong checksum, or is from a later memoir"))
	}
	return nil
}

// createPointer precedes the first folder, so a folder without raft.db is never the remainder of a crash.
func (f *logFolder) createPointer() error {
	others, err := f.others()
	if err != nil {
		return err
	}
	if len(others) > 0 {
		return damageOf(f.path(logFileName), errors.New("it is missing or empty"))
	}
	return f.replacePointer(0, 0)
}

// createNext returns the path of an empty folder that other users cannot enter.
func (f *logFolder) createNext() (string, error) {
	path := f.pathOf(f.generation + 1)
	if err := f.files.RemoveAll(path); err != nil {
		return "", err
	}
	return path, f.files.MkdirAll(path, 0o700)
}

func (f *logFolder) switchToNext(writes uint64) error {
	return f.replacePointer(f.generation+1, writes)
}

func (f *logFolder) replacePointer(generation, writes uint64) error {
	temporary := f.path(logFileName + ".tmp")
	file, err := f.files.Create(temporary, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = file.Write(pointerText(generation, writes))
	// Windows cannot replace an open file.
	if err := errors.Join(err, file.Sync(), file.Close(), f.closePointer(), f.sync()); err != nil {
		return err
	}
	if err := f.files.Rename(temporary, f.path(logFileName)); err != nil {
		return err
	}
	f.hasBolt, f.generation, f.writes = false, generation, writes
	// After a failure here, nobody knows which log the next start opens, so neither may get another write.
	return haltUnlessWritten(f.logger, f.sync())
}

func (f *logFolder) sync() error {
	dir, err := f.files.OpenDir(f.dir)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// noteWrites records the number of a write that is synced.
func (f *logFolder) noteWrites(writes uint64) (err error) {
	if f.pointer == nil {
		if f.pointer, err = f.files.OpenReadWrite(f.path(logFileName), vfs.WriteCategoryUnspecified); err != nil {
			return err
		}
	}
	f.writes = writes
	_, err = f.pointer.WriteAt(pointerText(f.generation, writes), 0)
	return err
}

// others returns the folders of Pebble that raft.db does not name.
func (f *logFolder) others() (paths []string, err error) {
	names, err := f.files.List(f.dir)
	for _, name := range names {
		if generationName.MatchString(name) && f.path(name) != f.current() {
			paths = append(paths, f.path(name))
		}
	}
	return paths, err
}

// removeOthers syncs first: a killed process may have left its rename of raft.db unsynced.
func (f *logFolder) removeOthers() error {
	paths, err := f.others()
	if err != nil || len(paths) == 0 {
		return err
	}
	if err := f.sync(); err != nil {
		return err
	}
	for _, path := range paths {
		err = errors.Join(err, f.files.RemoveAll(path))
	}
	return errors.Join(err, f.sync())
}

func (f *logFolder) closePointer() (err error) {
	if f.pointer != nil {
		err, f.pointer = f.pointer.Close(), nil
	}
	return err
}

func (f *logFolder) close() error { return errors.Join(f.closePointer(), f.lock.Close()) }
