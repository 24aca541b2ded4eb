package backupstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"dms/tenancy/base/files"
	"dms/tenancy/base/tick"
)

// Store is the location of one backup.
type Store interface {
	// Write creates or replaces a file atomically.
	Write(ctx context.Context, name string, data []byte) error
	// Read reads up to size bytes of a file from an offset. The error wraps ErrAbsent if there is no such file.
	Read(ctx context.Context, name string, at, size int64) ([]byte, error)
	Remove(ctx context.Context, name string) error
	// List returns the size of each file.
	List(ctx context.Context) (map[string]int64, error)
	String() string
}

// MaxSize is the size for a Read of a whole file.
const MaxSize = 1 << 30

var ErrAbsent = errors.New("file not found")

var ErrDenied = errors.New("access denied")

var errCredentialRejected = errors.New("the store rejected the credentials")

// errInterrupted means that a download has ended early. It says nothing about the file.
var errInterrupted = errors.New("the download was interrupted")

// NeedsRestart reports whether retries are futile, because of the credentials that the process read at its start or a blocked store.
func NeedsRestart(err error) bool {
	return errors.Is(err, ErrDenied) || errors.Is(err, errNoCredentials) || errors.Is(err, errCredentialRejected) || errors.Is(err, errStuck)
}

// Dir is a store on a disk.
type Dir string

func (f Dir) Write(_ context.Context, name string, data []byte) error {
	if err := os.MkdirAll(string(f), 0o700); err != nil {
		return err
	}
	return files.Replace(filepath.Join(string(f), name), data)
}

func (f Dir) Read(_ context.Context, name string, at, size int64) ([]byte, error) {
	file, err := os.Open(filepath.Join(string(f), name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", filepath.Join(string(f), name), ErrAbsent)
	}
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // it was only read
	return readUpTo(io.NewSectionReader(file, at, size), size)
}

// readUpTo reads at most size bytes. It allocates once for a part, whose size is known.
func readUpTo(r io.Reader, size int64) ([]byte, error) {
	var data bytes.Buffer
	if size > 0 && size <= 64<<20 {
		data.Grow(int(size) + bytes.MinRead)
	}
	_, err := data.ReadFrom(io.LimitReader(r, size))
	return data.Bytes(), err
}

func (f Dir) Remove(_ context.Context, name string) error {
	err := os.Remove(filepath.Join(string(f), name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (f Dir) List(context.Context) (map[string]int64, error) {
	entries, err := os.ReadDir(string(f))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	sizes := make(map[string]int64)
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			sizes[e.Name()] = info.Size()
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return sizes, nil
}

func (f Dir) String() string { return string(f) }

// Timeout ends a request to a store that has stopped responding.
var Timeout = 5 * time.Minute

// RetryPause is the time before a request to a store or a node is retried.
var RetryPause = 2 * time.Second

// readAttempts is how often a read is tried that fails for a transient cause, such as a broken connection.
const readAttempts = 5

// ErrUnresponsive means that a node or a store has exceeded its time limit. Further requests would only wait as long again.
var ErrUnresponsive = errors.New("no response")

// errStuck means that a call could not be cancelled, as on a hung network mount. Only the end of the process stops it.
var errStuck = errors.New("an earlier request is still blocked")

type limitedStore struct {
	Store
	// stuck rejects all further calls, because the blocked one could still overwrite their files.
	stuck atomic.Bool
}

// WithLimits applies Timeout to each call, and retries interrupted reads.
func WithLimits(s Store) Store { return &limitedStore{Store: s} }

func callLimited[T any](ctx context.Context, s *limitedStore, call func(context.Context) (T, error)) (none T, _ error) {
	limit := Timeout
	timeout := fmt.Errorf("%s: %w within %s", s, ErrUnresponsive, limit)
	if s.stuck.Load() {
		return none, fmt.Errorf("%w: %w", timeout, errStuck)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, timeout)
	defer cancel()
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = call(ctx)
		done <- err
	}()
	select {
	case err := <-done:
		if err != nil && errors.Is(context.Cause(ctx), timeout) {
			err = timeout
		}
		return result, err
	case <-time.After(limit + time.Second):
		s.stuck.Store(true)
		return none, fmt.Errorf("%w: %w", timeout, errStuck)
	}
}

func (s *limitedStore) Write(ctx context.Context, name string, data []byte) error {
	_, err := callLimited(ctx, s, func(ctx context.Context) (any, error) { return nil, s.Store.Write(ctx, name, data) })
	return err
}

func (s *limitedStore) Read(ctx context.Context, name string, at, size int64) ([]byte, error) {
	for attempt := 1; ; attempt++ {
		data, err := callLimited(ctx, s, func(ctx context.Context) ([]byte, error) { return s.Store.Read(ctx, name, at, size) })
		if !errors.Is(err, errInterrupted) || attempt == readAttempts || !tick.Sleep(ctx, time.Duration(attempt-1)*RetryPause) {
			return data, err
		}
	}
}

func (s *limitedStore) Remove(ctx context.Context, name string) error {
	_, err := callLimited(ctx, s, func(ctx context.Context) (any, error) { return nil, s.Store.Remove(ctx, name) })
	return err
}

func (s *limitedStore) List(ctx context.Context) (map[string]int64, error) {
	return callLimited(ctx, s, s.Store.List)
}
