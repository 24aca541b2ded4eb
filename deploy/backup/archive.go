package backup

import (
	"errors"
	"fmt"
	"io"
	"time"

	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"

	"github.com/klauspost/compress/s2"
	"github.com/nats-io/nats-server/v2/server/archive"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// An archive is JetStream's restore format for a stream: the stream's state, its messages, and an empty entry, compressed with S2.

const stateEntry = "state.json"

func writeArchive(w io.Writer, state jetstream.StreamState, fill func(add func(jsclient.Message) error) error) error {
	zip := s2.NewWriter(w, s2.WriterConcurrency(1))
	out := archive.NewWriter(zip)
	encoded := jsclient.JSON(state)
	if err := writeEntry(out, archive.Header{Name: stateEntry, PayloadSize: int64(len(encoded))}, encoded); err != nil {
		return err
	}
	if err := fill(func(m jsclient.Message) error { return writeMessage(out, m, m.StoredHeader()) }); err != nil {
		return err
	}
	if err := writeEntry(out, archive.Header{}); err != nil {
		return err
	}
	return zip.Close()
}

func writeMessage(w *archive.Writer, m jsclient.Message, header []byte) error {
	return writeEntry(w, archive.Header{
		Name: m.Subject, Sequence: m.Seq, Timestamp: m.Stored.UnixNano(), HeaderSize: int64(len(header)), PayloadSize: int64(len(m.Payload)),
	}, header, m.Payload)
}

func writeEntry(w *archive.Writer, h archive.Header, pieces ...[]byte) error {
	if err := w.WriteHeader(&h); err != nil {
		return err
	}
	for _, b := range pieces {
		if _, err := w.Write(b); err != nil {
			return err
		}
	}
	return nil
}

type archiveReader struct{ entries *archive.Reader }

func newArchiveReader(r io.Reader) archiveReader {
	return archiveReader{archive.NewReader(s2.NewReader(r, s2.ReaderAllocBlock(64<<10)))} // the buffer grows with the blocks
}

// maxEntry is larger than any stored message.
const maxEntry = 8 << 20

var errArchiveEnd = errors.New("end of the archive")

// next returns the next message, errArchiveEnd at the empty entry, or io.EOF at the end of the input.
func (r archiveReader) next() (m jsclient.Message, err error) {
	h, err := r.entries.Next()
	if err == nil && h.Name == stateEntry {
		if _, err = io.Copy(io.Discard, r.entries); err == nil {
			h, err = r.entries.Next()
		}
	}
	switch {
	case err != nil:
		return m, err
	case h.Sequence == 0:
		return m, errArchiveEnd
	case min(h.HeaderSize, h.PayloadSize) < 0 || max(h.HeaderSize, h.PayloadSize) > maxEntry:
		return m, fmt.Errorf("message %d has an invalid size", h.Sequence)
	}
	data := make([]byte, h.HeaderSize+h.PayloadSize)
	if _, err := io.ReadFull(r.entries, data); err != nil {
		return m, noEnd(err)
	}
	m = jsclient.Message{Seq: h.Sequence, Subject: h.Name, Stored: time.Unix(0, h.Timestamp), Header: nats.Header{}, Payload: data[h.HeaderSize:]}
	if h.HeaderSize > 0 {
		m.Header, err = nats.DecodeHeadersMsg(data[:h.HeaderSize])
	}
	return m, err
}

// copyTo writes the next state.Msgs messages as an archive of their own.
func (r archiveReader) copyTo(w io.Writer, state jetstream.StreamState, rewrite func(*jsclient.Message)) error {
	return writeArchive(w, state, func(add func(jsclient.Message) error) error {
		for range state.Msgs {
			m, err := r.next()
			if err != nil {
				return noEnd(err)
			}
			rewrite(&m)
			if err := add(m); err != nil {
				return err
			}
		}
		return nil
	})
}

// rest yields the remaining messages, and an error if the archive is truncated.
func (r archiveReader) rest(yield func(jsclient.Message, error) bool) {
	for {
		m, err := r.next()
		if errors.Is(err, errArchiveEnd) || !yield(m, noEnd(err)) || err != nil {
			return
		}
	}
}

// pipe connects write to read and waits for both. If write fails first, its error is the result.
func pipe(write func(io.Writer) error, read func(io.Reader) error) error {
	out, in := io.Pipe()
	defer out.Close() // ends write if read panics
	var writer panics.Group
	writer.Go(func() error {
		err := panics.ErrPanicked                     // unless write returns
		defer func() { _ = in.CloseWithError(err) }() // never fails
		err = write(in)
		return err
	})
	err := read(out)
	_ = out.Close() // never fails
	if failed := writer.Wait(); failed != nil && !errors.Is(failed, io.ErrClosedPipe) {
		return failed
	}
	return err
}
