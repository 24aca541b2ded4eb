package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"

	"dms/deploy/backup/backupstore"
	"dms/tenancy/storage/jsclient"

	"github.com/klauspost/compress/s2"
	"github.com/nats-io/nats-server/v2/server/archive"
)

// A part is in the format in which JetStream restores streams: entries with name, sequence, time, headers and body.

// maxPart is about how many bytes of messages a part has.
var maxPart = 8 << 20

type partWriter struct {
	out     bytes.Buffer
	zip     *s2.Writer
	entries *archive.Writer
	size    int
	last    uint64
	stored  int64 // time of the last message
}

func newPartWriter() *partWriter {
	w := &partWriter{}
	w.zip = s2.NewWriter(&w.out, s2.WriterConcurrency(1))
	w.entries = archive.NewWriter(w.zip)
	return w
}

func (w *partWriter) add(m jsclient.Message) error {
	header := m.StoredHeader()
	w.size += len(m.Subject) + len(header) + len(m.Payload) + 32
	w.last, w.stored = m.Seq, m.Stored.UnixNano()
	return writeMessage(w.entries, m, header)
}

func (w *partWriter) finish() ([]byte, error) {
	err := w.zip.Close()
	return w.out.Bytes(), err
}

func sum(part []byte) string {
	s := sha256.Sum256(part)
	return hex.EncodeToString(s[:])
}

// errChecksum marks a part that was read but is not intact.
var errChecksum = errors.New("checksum mismatch")

// checksumAttempts is how often a part is read before a wrong checksum counts as corruption, and not as a faulty transfer.
const checksumAttempts = 3

// loadPart reads a part from its file, and checks it.
func loadPart(ctx context.Context, from backupstore.Store, p Part) ([]byte, error) {
	for range checksumAttempts {
		if data, err := from.Read(ctx, fileName(p.File), p.At, p.Size); err != nil || sum(data) == p.Sum {
			return data, err
		}
	}
	return nil, fmt.Errorf("%s in %s is corrupt or truncated: %w at offset %d", fileName(p.File), from, errChecksum, p.At)
}

// A partLoader returns the checked and decrypted content of a part.
type partLoader func(context.Context, Part) ([]byte, error)

func (p *Project) loader(from backupstore.Store) partLoader {
	return func(ctx context.Context, part Part) ([]byte, error) {
		data, err := loadPart(ctx, from, part)
		if err != nil {
			return nil, p.explainAbsent(err)
		}
		return p.key.decryptPart(part, data)
	}
}

func (p *Project) explainAbsent(err error) error {
	if errors.Is(err, backupstore.ErrAbsent) && p.Manifest != nil {
		return fmt.Errorf("%w; a running follower may have replaced it: run the command again, or stop the follower first", err)
	}
	return err
}

// IsCorrupt reports whether an error means that a file of the backup is missing or has a wrong checksum.
func IsCorrupt(err error) bool {
	return errors.Is(err, backupstore.ErrAbsent) || errors.Is(err, errChecksum)
}

// readPart calls f with each message of a part.
func readPart(part []byte, f func(jsclient.Message) error) error {
	r := newArchiveReader(bytes.NewReader(part))
	for {
		m, err := r.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = f(m)
		}
		if err != nil {
			return err
		}
	}
}
