package audit

import (
	"bytes"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"dms/tenancy"
)

// Chain seals one project's records. Each has its predecessor's hash, and a hash over its sequence, that hash and its content. The hashes
// are keyed, so write access to the stream is not enough to forge a chain.
type Chain struct{ key []byte }

// NewChain derives the project's key from a secret of at least 32 bytes.
func NewChain(secret []byte, project tenancy.ProjectID) (*Chain, error) {
	if len(secret) < 32 {
		return nil, fmt.Errorf("the audit secret has %d bytes, expected at least 32", len(secret))
	}
	key, err := hkdf.Key(sha256.New, secret, nil, "dms audit "+string(project), sha256.Size)
	if err != nil {
		return nil, fmt.Errorf("derive audit key: %w", err)
	}
	return &Chain{key: key}, nil
}

type sealed struct {
	Record   json.RawMessage `json:"record"`
	Previous []byte          `json:"previous"` // hash of the record before
	Hash     []byte          `json:"hash"`
}

// Seal returns the record as it is to be stored at the sequence. previous is the hash of the record before; nil begins a chain.
func (c *Chain) Seal(sequence uint64, previous []byte, r Record) (data, hash []byte, err error) {
	if previous == nil {
		previous = c.genesis()
	}
	record, err := json.Marshal(r)
	if err != nil {
		return nil, nil, fmt.Errorf("seal audit record: %w", err)
	}
	hash = c.hash(sequence, previous, record)
	data, err = json.Marshal(sealed{Record: record, Previous: previous, Hash: hash})
	if err != nil {
		return nil, nil, fmt.Errorf("seal audit record: %w", err)
	}
	return data, hash, nil
}

// Open returns the record that was stored at the sequence. If anything in it was changed, the error is a Break.
func (c *Chain) Open(sequence uint64, data []byte) (e Entry, previous []byte, err error) {
	broken := func(why string) (Entry, []byte, error) {
		return Entry{}, nil, &Break{Sequence: sequence, Reason: why}
	}
	var s sealed
	if err := json.Unmarshal(data, &s); err != nil {
		return broken("the record cannot be read")
	}
	// The decoder ignores case, spaces and repeated names, so the record could have been changed.
	again, err := json.Marshal(s)
	if err != nil || !bytes.Equal(again, data) {
		return broken("the record is not in canonical form")
	}
	if !hmac.Equal(s.Hash, c.hash(sequence, s.Previous, s.Record)) {
		return broken("the record's hash does not match its content and position")
	}
	e = Entry{Sequence: sequence, Hash: s.Hash}
	if err := json.Unmarshal(s.Record, &e.Record); err != nil {
		return broken("the record cannot be read")
	}
	return e, s.Previous, nil
}

// HashOf returns the hash of the record that was stored at the sequence, or nil if it is not one of this chain. It is quicker than Open.
func (c *Chain) HashOf(sequence uint64, data []byte) []byte {
	var s sealed
	if json.Unmarshal(data, &s) != nil || !hmac.Equal(s.Hash, c.hash(sequence, s.Previous, s.Record)) {
		return nil
	}
	return s.Hash
}

// genesis returns the hash that the first record has for the record before.
func (c *Chain) genesis() []byte {
	m := hmac.New(sha256.New, c.key)
	m.Write([]byte("the beginning"))
	return m.Sum(nil)
}

func (c *Chain) hash(sequence uint64, previous, record []byte) []byte {
	m := hmac.New(sha256.New, c.key)
	var n [16]byte
	binary.BigEndian.PutUint64(n[:8], sequence)
	binary.BigEndian.PutUint64(n[8:], uint64(len(previous)))
	m.Write(n[:])
	m.Write(previous)
	m.Write(record)
	return m.Sum(nil)
}

// Verifier checks a chain from its first record to its last.
type Verifier struct {
	chain  *Chain
	report Report
}

// Verify returns a verifier. The oldest records may be missing, because they expire.
func (c *Chain) Verify() *Verifier { return &Verifier{chain: c} }

// Next checks the next record. After a break it checks nothing more.
func (v *Verifier) Next(sequence uint64, data []byte) error {
	if v.report.Broken != nil {
		return v.report.Broken
	}
	err := v.next(sequence, data)
	if b, ok := errors.AsType[*Break](err); ok {
		v.report.Broken = b
	}
	return err
}

func (v *Verifier) next(sequence uint64, data []byte) error {
	if v.report.Records > 0 && sequence != v.report.Last+1 {
		return &Break{Sequence: v.report.Last + 1, Reason: "the record is missing"}
	}
	e, previous, err := v.chain.Open(sequence, data)
	if err != nil {
		return err
	}
	switch {
	case v.report.Records > 0 && !hmac.Equal(previous, v.report.Head),
		sequence == 1 && !hmac.Equal(previous, v.chain.genesis()):
		return &Break{Sequence: sequence, Reason: "the record does not chain to the previous record"}
	}
	if v.report.Records == 0 {
		v.report.First, v.report.From = sequence, e.Record.Time
	}
	v.report.Records++
	v.report.Last, v.report.To, v.report.Head = sequence, e.Record.Time, e.Hash
	return nil
}

// Report returns the result of the check. first and last are the sequences that the stream reports.
func (v *Verifier) Report(first, last uint64) Report {
	r := v.report
	switch {
	case r.Broken != nil:
	case r.Records == 0 && last >= first && last > 0, r.Records > 0 && r.First > max(first, 1):
		r.Broken = &Break{Sequence: first, Reason: "the record is missing"}
	case r.Records > 0 && r.Last < last:
		r.Broken = &Break{Sequence: r.Last + 1, Reason: "the record is missing"}
	}
	return r
}
