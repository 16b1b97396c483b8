package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func openLog(files vfs.FS, dir string, logger hclog.Logger) (*logStore, error) {
	folder, err := openLogFolder(files, dir, 0, logger)
	if err != nil {
		return nil, err
	}
	return openLogStore(folder)
}

func openQuietly(files vfs.FS, dir string) (*logStore, error) {
	return openLog(files, dir, hclog.NewNullLogger())
}

// newDisk returns a file system that can lose what was not synced, with an empty folder.
func newDisk(dir string) *vfs.MemFS {
	disk := vfs.NewCrashableMem()
	check(disk.MkdirAll(dir, 0o700))
	for ; dir != "/"; dir = filepath.Dir(dir) {
		parent := must(disk.OpenDir(filepath.Dir(dir)))
		check(errors.Join(parent.Sync(), parent.Close()))
	}
	return disk
}

// onOperation calls a function before each operation of a file system, which fails if that returns an error.
func onOperation(files vfs.FS, call func(errorfs.Op) error) vfs.FS {
	return errorfs.Wrap(files, errorfs.InjectorFunc(call))
}

// textOf describes the term and the entries of a log.
func textOf(s *logStore) string {
	term, _ := s.GetUint64(keyTerm)
	text := fmt.Sprint(term)
	for index := must(s.FirstIndex()); index <= must(s.LastIndex()); index++ {
		var entry raft.Log
		if err := s.GetLog(index, &entry); err != raft.ErrLogNotFound {
			check(err)
			text += fmt.Sprintf(" %d/%d/%d:%s", entry.Index, entry.Term, entry.Type, entry.Data)
		}
	}
	return text
}

func filesWith(dir string, text []byte) (paths []string) {
	check(filepath.WalkDir(dir, func(path string, file fs.DirEntry, err error) error {
		if data, _ := os.ReadFile(path); bytes.Contains(data, text) {
			paths = append(paths, path)
		}
		return err
	}))
	return paths
}

func codeOf(err error) byte {
	known, _ := errors.AsType[failure](err)
	return known.code
}

func TestDeletingRemovesTheBytesFromTablesAndJournals(t *testing.T) {
	o := optionsOf(t, 100)
	s := openTestStorage(o)
	secret := []byte("secret")
	for i := range uint64(200) {
		check(s.StoreLog(&raft.Log{Index: i + 1, Data: bytes.Repeat(secret, 10_000)}))
	}
	paths := fmt.Sprint(filesWith(o.Dir, secret))
	if !strings.Contains(paths, ".sst") || !strings.Contains(paths, ".log") {
		t.Fatalf("the entries are only in %s", paths)
	}
	large := bytes.Repeat([]byte("kept"), requestBytesMax/4)
	check(s.StoreLog(&raft.Log{Index: 400, Data: large})) // after a gap
	check(s.SetUint64(keyTerm, 7))
	addSnapshot(s, 399)
	check(s.deleteUpTo(200))
	if paths := filesWith(o.Dir, secret); len(paths) > 0 {
		t.Errorf("%v still have a deleted entry", paths)
	}
	check(s.close())
	s = openTestStorage(o)
	defer s.close()
	var kept raft.Log
	if check(s.GetLog(400, &kept)); !bytes.Equal(kept.Data, large) || must(s.GetUint64(keyTerm)) != 7 {
		t.Error("the later entry or the term is lost")
	}
}

func TestSummarisesALogTheSameWayWhateverHasLedToIt(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var terms [20]uint64
	incremental := newContents()
	for range 5000 {
		first := 1 + random.Uint64N(19)
		if last := min(19, first+random.Uint64N(4)); random.IntN(4) == 0 {
			clear(terms[first : last+1])
			incremental.remove(first, last)
		} else {
			terms[first] = 1 + random.Uint64N(2)
			incremental.add(&raft.Log{Index: first, Term: terms[first]})
		}
		scanned := newContents()
		for index, term := range terms {
			if term > 0 {
				scanned.add(&raft.Log{Index: uint64(index), Term: term})
			}
		}
		if !reflect.DeepEqual(incremental.spans, scanned.spans) {
			t.Fatalf("got %v, want %v", incremental.spans, scanned.spans)
		}
	}
}

func TestKeepsEachFinishedWriteWhereverThePowerFails(t *testing.T) {
	disk, random := newDisk("/raft"), rand.New(rand.NewPCG(1, 2))
	type crash struct {
		disk *vfs.MemFS
		step int32
	}
	var crashes []crash
	var mutex sync.Mutex
	var step atomic.Int32
	s := must(openQuietly(onOperation(disk, func(op errorfs.Op) error {
		mutex.Lock()
		defer mutex.Unlock()
		for _, percent := range []int{0, 100} {
			if before := step.Load(); op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
				clone := disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: random})
				crashes = append(crashes, crash{clone, before})
			}
		}
		return nil
	}), "/raft"))
	texts := []string{textOf(s)}
	for _, write := range []func() error{
		func() error { return s.SetUint64(keyTerm, 1) },
		func() error { return s.StoreLogs(request(0, 0, 0, 1, 1, 1).Entries) },
		func() error { return s.DeleteRange(3, 3) },
		func() error { return s.StoreLogs(request(2, 1, 0, 2, 2).Entries) },
		func() error { return s.db.Flush() },
		func() error { return s.DeleteRange(1, 2) },
		s.rewrite,
		func() error { return s.DeleteRange(3, 4) },
		func() error { return s.StoreLogs(request(9, 2, 0, 3).Entries) },
		func() error { return s.SetUint64(keyTerm, 4) },
	} {
		check(write())
		texts = append(texts, textOf(s))
		step.Add(1)
	}
	check(s.close())
	texts = append(texts, texts[len(texts)-1])
	for _, one := range crashes {
		reopened := must(openQuietly(one.disk, "/raft"))
		if got := textOf(reopened); got != texts[one.step] && got != texts[one.step+1] {
			t.Fatalf("after step %d: got %q, want %q", one.step, got, texts[one.step])
		}
		if others := must(reopened.folder.others()); len(others) > 0 {
			t.Fatalf("%v remain", others)
		}
		check(reopened.close())
	}
}

func TestRewritesWithoutReplacingOrDeletingAnOpenFile(t *testing.T) {
	disk := newDisk("/raft")
	disk.UseWindowsSemantics(true)
	var pointers atomic.Int32
	s := must(openQuietly(onOperation(disk, func(op errorfs.Op) error {
		if op.Kind == errorfs.OpRename && filepath.Base(op.Path) == logFileName+".tmp" {
			if pointers.Add(1) > 2 { // the file system checks only deletions
				check(disk.Remove("/raft/" + logFileName))
			}
		}
		return nil
	}), "/raft"))
	check(s.StoreLog(&raft.Log{Index: 1}))
	if check(errors.Join(s.rewrite(), s.close())); pointers.Load() != 3 {
		t.Errorf("raft.db was replaced %d times", pointers.Load())
	}
}

// writeDamageable returns a folder with two tables and a journal, and raft.db as it was before the last entry.
func writeDamageable(t *testing.T) (dir string, earlierPointer []byte) {
	dir = t.TempDir()
	s := must(openQuietly(vfs.Default, dir))
	for index := uint64(1); index <= 30; index++ {
		earlierPointer = must(os.ReadFile(filepath.Join(dir, logFileName)))
		check(s.StoreLog(&raft.Log{Index: index, Term: 1, Data: fmt.Appendf(nil, "entry %02d", index)}))
		if index == 10 || index == 20 {
			check(s.db.Flush())
		}
	}
	check(s.close())
	return dir, earlierPointer
}

func copyOf(t *testing.T, dir string) string {
	copied := t.TempDir()
	check(os.CopyFS(copied, os.DirFS(dir)))
	return copied
}

func edit(path string, change func([]byte) []byte) {
	check(os.WriteFile(path, change(must(os.ReadFile(path))), 0o600))
}

func damageEntry(index int) func(dir string) {
	return func(dir string) {
		text := fmt.Appendf(nil, "entry %02d", index)
		for _, path := range filesWith(dir, text) {
			edit(path, func(data []byte) []byte { return bytes.ReplaceAll(data, text, []byte("entry ??")) })
		}
	}
}

func TestRefusesADamagedLogAndNamesTheRemedy(t *testing.T) {
	original, _ := writeDamageable(t)
	each := func(pattern string, change func(path string)) func(string) {
		return func(dir string) {
			for _, path := range must(filepath.Glob(filepath.Join(dir, pattern))) {
				change(path)
			}
		}
	}
	remove := func(path string) { check(os.RemoveAll(path)) }
	flip := func(path string) { edit(path, func(data []byte) []byte { data[len(data)-20] ^= 1; return data }) }
	for name, damage := range map[string]func(dir string){
		"an entry in a table":      damageEntry(5),
		"an entry in the journal":  damageEntry(25),
		"the last entry":           damageEntry(30),
		"a missing table":          each("log-1/*.sst", remove),
		"a missing journal":        each("log-1/*.log", remove),
		"a missing folder":         each("log-1", remove),
		"a missing raft.db":        each(logFileName, remove),
		"a flipped bit in raft.db": each(logFileName, flip),
		"the end of the manifest": func(dir string) {
			each("log-1/MANIFEST-*", flip)(dir)
			each("log-1/*.log", func(path string) { // as if Pebble had reused the older journals
				if !bytes.Contains(must(os.ReadFile(path)), []byte("entry 30")) {
					remove(path)
				}
			})(dir)
		},
	} {
		dir := copyOf(t, original)
		damage(dir)
		for range 2 {
			if _, err := openQuietly(vfs.Default, dir); codeOf(err) != damaged || !strings.Contains(err.Error(), "join") {
				t.Fatalf("%s: got %v", name, err)
			}
		}
	}
}

func TestDropsAWriteThatACrashHasTorn(t *testing.T) {
	dir, earlierPointer := writeDamageable(t)
	check(os.WriteFile(filepath.Join(dir, logFileName), earlierPointer, 0o600))
	damageEntry(30)(dir)
	s := must(openQuietly(vfs.Default, dir))
	defer s.close()
	if last := must(s.LastIndex()); last != 29 {
		t.Errorf("the log ends at %d", last)
	}
}

// lastWords takes the place of the end of the process: whoever logs a line stops for ever.
type lastWords chan string

func (l lastWords) Write(line []byte) (int, error) {
	l <- string(line)
	select {}
}

func TestNamesAFullDiskWhicheverWriteFindsIt(t *testing.T) {
	for _, failing := range []struct {
		kind   errorfs.OpKind
		suffix string
	}{
		{errorfs.OpFileWrite, ".log"}, {errorfs.OpFileSyncData, ".log"}, {errorfs.OpCreate, ".log"},
		{errorfs.OpCreate, ".sst"}, {errorfs.OpFileWrite, ".sst"}, {errorfs.OpFileSync, "log-1"},
	} {
		var isFull atomic.Bool
		lines := make(lastWords)
		s := must(openLog(onOperation(newDisk("/raft"), func(op errorfs.Op) error {
			if isFull.Load() && op.Kind == failing.kind && strings.HasSuffix(op.Path, failing.suffix) {
				return syscall.ENOSPC
			}
			return nil
		}), "/raft", hclog.New(&hclog.LoggerOptions{Output: lines})))
		isFull.Store(true)
		go s.StoreLog(&raft.Log{Index: 1, Data: make([]byte, groupBytesMax)})
		select {
		case line := <-lines:
			if !strings.Contains(line, "fatal error: cannot write to the log: no space left on device. Make room") {
				t.Errorf("%v: got %s", failing, line)
			}
		case <-time.After(testTimeout):
			t.Errorf("%v: it goes on", failing)
		}
	}
}
