package scrub

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/minio/highwayhash"
)

// rangeLength is how many sequences one checksum covers.
const rangeLength = 4096

// Sum is the checksum of consecutive messages in one range of 4096. Messages are immutable, so all replicas have the same sums.
type Sum struct {
	From uint64 `json:"f"`
	To   uint64 `json:"e"`
	Sum  uint64 `json:"h"`
	Bad  string `json:"b,omitempty"` // why some of the range cannot be read
}

func (s Sum) index() uint64 { return s.From / rangeLength }

// throttle slows reading down, so that it takes only its share of the disk.
type throttle struct {
	bytesPerSecond int64
	owed           time.Duration

	// These are optional.
	busy   func() bool // as Options.Busy
	yield  func()      // called after each block, to do more urgent work
	cursor *cursor
}

// busySlowdown divides the read rate while clients are being served.
const busySlowdown = 4

func (p *throttle) read(ctx context.Context, n int) error {
	if p.bytesPerSecond <= 0 {
		return ctx.Err()
	}
	if p.yield != nil {
		p.yield()
	}
	if p.busy != nil && p.busy() {
		n *= busySlowdown
	}
	p.owed += time.Duration(float64(n) / float64(p.bytesPerSecond) * float64(time.Second))
	if p.owed < 10*time.Millisecond {
		return ctx.Err()
	}
	owed := p.owed
	p.owed = 0
	return sleep(ctx, owed)
}

// settle is how long a file must stay unchanged before a truncated record counts as corrupt, not as a write in progress.
const settle = 2 * time.Second

// readSums returns the checksums of a stream's messages from first on; an entry reports those missing up to last. A stream without blocks,
// as during its deletion, has none. If interrupted, it returns the completed ranges with the error.
func readSums(ctx context.Context, stream, dir string, first, last uint64, p *throttle) ([]Sum, error) {
	blocks, err := listBlocks(dir)
	if err != nil {
		return nil, err
	}
	s, err := newSumming(first)
	if err != nil {
		return nil, err
	}
	if p.cursor.resumesAt(first) {
		blocks = blocksFrom(blocks, first)
	}
	for i, b := range blocks {
		check, err := checksums(stream, b.number)
		if err != nil {
			return nil, err
		}
		if err := s.block(ctx, b.path, check, i == len(blocks)-1, p); err != nil {
			return s.all, err
		}
	}
	if s.reached < last {
		s.open(s.reached + 1)
		s.bad(fmt.Sprintf("the files end at message %d of %d", s.reached, last))
	}
	s.close()
	return s.all, nil
}

type blockFile struct {
	number uint64
	path   string
}

// listBlocks returns the files of a stream's messages, oldest first.
func listBlocks(dir string) ([]blockFile, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list blocks: %w", err)
	}
	var all []blockFile
	for _, e := range entries {
		var n uint64
		if name, ok := strings.CutSuffix(e.Name(), ".blk"); ok {
			if _, err := fmt.Sscanf(name, "%d", &n); err == nil {
				all = append(all, blockFile{n, filepath.Join(dir, e.Name())})
			}
		}
	}
	slices.SortFunc(all, func(a, b blockFile) int { return cmp.Compare(a.number, b.number) })
	return all, nil
}

type summing struct {
	first   uint64 // earlier messages have expired
	reached uint64 // the last message seen
	began   bool   // a message has been seen
	hash    hash.Hash64
	now     *Sum // the range that is being summed; nil is none
	all     []Sum
}

func newSumming(first uint64) (*summing, error) {
	sum, err := highwayhash.New64(make([]byte, highwayhash.Size)) // corruption is not adversarial, so the key need not be secret
	if err != nil {
		return nil, fmt.Errorf("checksum records: %w", err)
	}
	return &summing{first: first, hash: sum, reached: max(first, 1) - 1}, nil
}

// block reads one file. A file that is gone has expired.
func (s *summing) block(ctx context.Context, path string, check hash.Hash, newest bool, p *throttle) error {
	data, cut, err := readBlock(ctx, path, check, newest)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	s.data(data)
	if cut != nil {
		s.open(s.reached + 1)
		s.bad(fmt.Sprintf("%s: %v", filepath.Base(path), cut))
		p.cursor.hold()
	}
	p.cursor.advance(s.reached / rangeLength * rangeLength)
	return p.read(ctx, len(data))
}

// readBlock reads a file up to the first unreadable record, and describes the fault. In the newest file a write may be in progress, so the
// record counts only if a second read finds it corrupt, or truncated in an unchanged file.
func readBlock(ctx context.Context, path string, check hash.Hash, newest bool) (data []byte, cut, err error) {
	data, err = os.ReadFile(path)
	if err != nil || isCompressed(data) {
		return nil, nil, err
	}
	end, cut := lastRecord(data, check)
	if cut == nil {
		return data, nil, nil
	}
	if err := sleep(ctx, settle); err != nil {
		return nil, nil, err
	}
	again, err := os.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	end2, cut2 := lastRecord(again, check)
	if newest && cut2 != nil && (end2 != end || len(again) != len(data) && errors.Is(cut2, errCut)) {
		cut2 = nil // it is being written
	}
	return again[:end2], cut2, nil
}

// lastRecord returns where the last intact record ends, and the fault in the next one.
func lastRecord(data []byte, check hash.Hash) (int, error) {
	at := 0
	for at < len(data) {
		r, err := recordAt(data, at, check)
		if err != nil {
			return at, err
		}
		at = r.next
	}
	return at, nil
}

func (s *summing) data(data []byte) {
	for at := 0; at < len(data); {
		r, err := recordAt(data, at, nil)
		if err != nil {
			return // readBlock has reported it
		}
		at = r.next
		if r.gone || r.seq < s.first || s.began && r.seq <= s.reached {
			continue
		}
		if r.seq != s.reached+1 && (s.began || r.seq > s.first) {
			s.open(s.reached + 1)
			s.bad(fmt.Sprintf("messages %d to %d are missing", s.reached+1, r.seq-1))
		}
		s.open(r.seq)
		s.hash.Write(r.same)
		s.now.To, s.reached, s.began = r.seq, r.seq, true
	}
}

// open begins the range of the sequence, unless it is the current one.
func (s *summing) open(seq uint64) {
	if s.now != nil && s.now.index() == seq/rangeLength {
		return
	}
	s.close()
	s.now = &Sum{From: seq, To: seq}
}

func (s *summing) bad(why string) {
	s.now.Bad = cmp.Or(s.now.Bad, why)
}

func (s *summing) close() {
	if s.now == nil {
		return
	}
	s.now.Sum = s.hash.Sum64()
	s.all = append(s.all, *s.now)
	s.hash.Reset()
	s.now = nil
}
