package backup

import (
	"context"
	"regexp"
	"sync"
	"time"

	"dms/deploy/backup/backupstore"
)

// dataFile matches the files that hold parts, and those that an interrupted write has left in a directory.
var dataFile = regexp.MustCompile(`^messages-\d+(\.new)?$`)

// partFiles collects the parts of all projects into files. It is safe for concurrent use. A file's number is the time of its first part in
// microseconds, so neither a killed follower's late write nor a second follower can corrupt a listed file.
type partFiles struct {
	to backupstore.Store

	mu     sync.Mutex
	number int    // of the newest file
	open   []byte // the newest file, until it is stored
	sealed bool   // a write of open has been attempted
	// recent keeps up to maxFile bytes of the newest stored files, whose small parts will soon be merged.
	recent      []recentFile
	recentBytes int
}

type recentFile struct {
	number int
	data   []byte
}

// add sets the position of a part. The part is stored by a later add or flush.
func (w *partFiles) add(ctx context.Context, p Part, data []byte) (Part, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.sealed || len(w.open) >= maxFile {
		if err := w.store(ctx); err != nil {
			return p, err
		}
	}
	if len(w.open) == 0 {
		w.number = max(w.number+1, int(time.Now().UnixMicro()))
	}
	p.File, p.At, p.Size = w.number, int64(len(w.open)), int64(len(data))
	w.open = append(w.open, data...)
	return p, nil
}

func (w *partFiles) flush(ctx context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.store(ctx)
}

func (w *partFiles) store(ctx context.Context) error {
	if len(w.open) == 0 {
		return nil
	}
	w.sealed = true
	if err := w.to.Write(ctx, fileName(w.number), w.open); err != nil {
		return err
	}
	w.recent, w.recentBytes = append(w.recent, recentFile{w.number, w.open}), w.recentBytes+cap(w.open)
	for w.recentBytes > maxFile {
		w.recentBytes -= cap(w.recent[0].data)
		w.recent[0], w.recent = recentFile{}, w.recent[1:]
	}
	w.open, w.sealed = nil, false
	return nil
}

// read returns a part, also one that is not stored yet.
func (w *partFiles) read(ctx context.Context, p Part) ([]byte, error) {
	if data := w.inMemory(p.File); data != nil {
		return data[p.At : p.At+p.Size], nil
	}
	return loadPart(ctx, w.to, p)
}

func (w *partFiles) inMemory(number int) []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.recent {
		if f.number == number {
			return f.data
		}
	}
	if number == w.number {
		return w.open
	}
	return nil
}

// firstUnstored returns a number that is above those of all stored files, and at most that of any part added later.
func (w *partFiles) firstUnstored() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.open) > 0 {
		return w.number
	}
	w.number = max(w.number, int(time.Now().UnixMicro()))
	return w.number + 1
}
