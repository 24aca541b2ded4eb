package engine

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"runtime/pprof"
	"time"
)

const (
	// A scan is endless if this many consecutive polls, a second apart, find the same block being indexed. That usually takes 0.1 s.
	runawayPolls = 3
	// runawayPollsResponsive applies while storage responds, when slow indexing more likely means a busy machine.
	runawayPollsResponsive = 5
	// heapStep is the growth beyond the heap's previous peak, in bytes, that triggers a search for an endless scan.
	heapStep        = 64 << 20
	maxDumpBytes    = 64 << 20 // size limit of a goroutine dump
	maxSkippedPolls = 30       // the scan detector skips at most this many polls after a slow goroutine profile
)

// runawayScan detects an endless scan caused by a corrupt sequence number. nats-server iterates up to a record's
// sequence before it verifies the checksum, so a flipped high bit exhausts memory. Storage keeps responding until the
// next write to that stream, which may take a minute, so heap growth also triggers a check.
// Source: nats-server v2.15.4, server/filestore.go, indexCacheBuf.
type runawayScan struct {
	indexing map[string]int // for each message block being indexed, the number of consecutive polls that saw it
	peakHeap uint64         // heap size in bytes when heap growth last triggered a goroutine inspection
	skip     int            // for this many more polls, unresponsive storage triggers no goroutine inspection
}

// poll reports whether one block has been indexed for too long. That needs a goroutine dump, which stops the world, so it checks only after
// heap growth or while storage is silent.
func (r *runawayScan) poll(silent bool, heap uint64) bool {
	grown := heap >= r.peakHeap+heapStep
	if grown {
		r.peakHeap = heap
	}
	r.skip = max(r.skip-1, 0)
	if len(r.indexing) == 0 {
		if !grown && (!silent || r.skip > 0) {
			return false
		}
		// A CPU-starved server is also silent, and has tens of thousands of goroutines. Profile for at most a tenth of the time.
		if begin := time.Now(); !anyBlockIndexing() {
			if silent {
				r.skip = min(int(10*time.Since(begin)/watchEvery), maxSkippedPolls)
			}
			return false
		}
	}
	now := make(map[string]int)
	for _, call := range indexingCalls(stacks()) {
		now[call] = r.indexing[call] + 1
		if now[call] >= runawayPollsResponsive || silent && now[call] >= runawayPolls {
			return true
		}
	}
	r.indexing = now
	return false
}

func heapSize() uint64 {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(heap)
	return heap[0].Value.Uint64()
}

// indexingFrame appears in the stack of a goroutine that is indexing a message block.
const indexingFrame = "(*msgBlock).indexCacheBuf"

// anyBlockIndexing reports whether a goroutine is indexing a message block. It does not pause other goroutines.
func anyBlockIndexing() bool {
	var profile bytes.Buffer
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // writing to a buffer cannot fail
	return bytes.Contains(profile.Bytes(), []byte(indexingFrame))
}

// indexingCalls returns the goroutine ID and block address of each goroutine in a dump that is indexing a block.
func indexingCalls(stacks []byte) (calls []string) {
	for stack := range bytes.SplitSeq(stacks, []byte("\n\n")) {
		_, call, found := bytes.Cut(stack, []byte(indexingFrame+"("))
		if !found {
			continue
		}
		caller, _, _ := bytes.Cut(stack, []byte(" ["))
		file, _, _ := bytes.Cut(call, []byte(","))
		calls = append(calls, string(caller)+" "+string(file))
	}
	return calls
}

// stacks returns the stacks of all goroutines, truncated to maxDumpBytes.
func stacks() []byte {
	for size := min(1<<20+runtime.NumGoroutine()<<10, maxDumpBytes); ; size = min(4*size, maxDumpBytes) { // start large: each dump stops all goroutines
		text := make([]byte, size)
		if n := runtime.Stack(text, true); n < size || size >= maxDumpBytes {
			return text[:n]
		}
	}
}

// scanMarkerFile makes the next start check all files, because one of them may hang the server.
const scanMarkerFile = "search"

// requestFullScan marks the directories of all servers in this process, because a dump does not show which one hit the file.
func (o Options) requestFullScan() (err error) {
	for _, dir := range append([]string{o.Dir}, o.siblingDirs...) {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, scanMarkerFile), []byte("a file in the store may have a damaged sequence\n"), 0o600))
	}
	return err
}

// prepare runs the Prepare hook, thoroughly if scanMarkerFile exists, and then removes that file.
func (o Options) prepare() error {
	mark := filepath.Join(o.Dir, scanMarkerFile)
	_, err := os.Stat(mark)
	if o.Prepare != nil {
		if err := o.Prepare(o.storeDir(), err == nil); err != nil {
			return err
		}
	}
	if err = os.Remove(mark); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}
