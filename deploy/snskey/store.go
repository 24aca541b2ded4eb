// Package snskey keeps the RSA key that signs the messages of SNS subscriptions over HTTP, and the certificates of all keys so far.
// They are one control record, which is created at first use and is not backed up.
package snskey

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"dms/tenancy/base/seal"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"
)

const (
	recordKey = "sns.signing"
	keyBits   = 2048
	// maxCertificates bounds the record. Each rotation of the sealing key adds one.
	maxCertificates = 100
	// readEvery limits the reads that requests for unknown certificates cause. Such requests need no credentials.
	readEvery = 200 * time.Millisecond
)

// Records is the part of kv.Bucket that this package uses.
type Records interface {
	Get(ctx context.Context, key string) (kv.Record, error)
	Put(ctx context.Context, key string, value []byte, revision uint64) (uint64, error)
}

type record struct {
	Key          []byte   `json:"key"`          // PKCS #1, sealed
	Certificates [][]byte `json:"certificates"` // DER; the first belongs to Key
}

type state struct {
	record
	revision uint64
	readAt   time.Time // when the read began
	key      *signer   // nil if there is none, or if no sealing key opens it
	keyID    string
	pems     map[string][]byte // by ID
}

// A Store caches the record. It is safe for concurrent use.
type Store struct {
	records Records
	sealer  *seal.Sealer
	cached  atomic.Pointer[state]
	turn    jsclient.Turn // held while the record is read or written
}

// New returns a Store. It does no I/O.
func New(records Records, keys []seal.Key) (*Store, error) {
	sealer, err := seal.New(keys)
	s := &Store{records: records, sealer: sealer}
	s.cached.Store(&state{})
	return s, err
}

// SigningKey returns the key and the ID of its certificate. It creates both if there is no usable key.
func (s *Store) SigningKey(ctx context.Context) (crypto.Signer, string, error) {
	st, err := s.update(ctx, func(st *state) bool { return st.key != nil }, func(st *state) bool { return st.key == nil })
	if err != nil {
		return nil, "", err
	}
	return st.key, st.keyID, nil
}

// Certificate returns a certificate in PEM format, or nil if there is none with this ID. Another node may have just created it, so
// only a read that began after the call can show that it does not exist.
func (s *Store) Certificate(ctx context.Context, id string) ([]byte, error) {
	called := time.Now()
	st, err := s.update(ctx, func(st *state) bool { return st.pems[id] != nil || st.readAt.After(called) }, func(*state) bool { return false })
	if err != nil {
		return nil, err
	}
	return st.pems[id], nil
}

// Rotate replaces a key that an older sealing key protects. Resealing it would not help if that key was compromised.
func (s *Store) Rotate(ctx context.Context) error {
	_, err := s.update(ctx, func(*state) bool { return false }, func(st *state) bool { return st.revision > 0 && !s.sealer.Newest(st.Key) })
	return err
}

// update returns the cached state if it suffices. Otherwise it reads the record, and stores a new key if that needs one.
func (s *Store) update(ctx context.Context, suffices, needsKey func(*state) bool) (*state, error) {
	if st := s.cached.Load(); suffices(st) {
		return st, nil
	}
	if err := s.turn.Take(ctx); err != nil {
		return nil, err
	}
	defer s.turn.End()
	for {
		st := s.cached.Load()
		if suffices(st) {
			return st, nil
		}
		if !tick.Sleep(ctx, time.Until(st.readAt.Add(readEvery))) {
			return nil, ctx.Err()
		}
		st, err := s.read(ctx)
		if err != nil || !needsKey(st) {
			return st, err
		}
		if st, err = s.replace(ctx, st); !errors.Is(err, kv.ErrConflict) {
			return st, err
		}
	}
}

func (s *Store) read(ctx context.Context) (*state, error) {
	began := time.Now()
	stored, err := s.records.Get(ctx, recordKey)
	if err != nil {
		return nil, err
	}
	var r record
	if stored.Revision > 0 {
		if err := json.Unmarshal(stored.Value, &r); err != nil {
			return nil, fmt.Errorf("decode record %s: %w", recordKey, err)
		}
	}
	return s.cache(r, stored.Revision, began), nil
}

func (s *Store) cache(r record, revision uint64, readAt time.Time) *state {
	st := *s.cached.Load()
	if st.revision != revision {
		st = state{record: r, revision: revision, pems: make(map[string][]byte)}
		for _, der := range r.Certificates {
			st.pems[idOf(der)] = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
		}
		if der, err := s.sealer.Open(r.Key, nil); err == nil && len(r.Certificates) > 0 {
			if key, err := x509.ParsePKCS1PrivateKey(der); err == nil { // otherwise it is replaced
				st.key, st.keyID = newSigner(key), idOf(r.Certificates[0])
			}
		}
	}
	st.readAt = readAt
	s.cached.Store(&st)
	return &st
}

// replace stores a new key with a self-signed certificate. Verifiers trust the HTTPS URL of the certificate, not its issuer.
func (s *Store) replace(ctx context.Context, old *state) (*state, error) {
	key, err := rsa.GenerateKey(rand.Reader, keyBits)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "DMS SNS signing key"}, NotBefore: now.AddDate(0, 0, -1), NotAfter: now.AddDate(30, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	r := record{
		Key:          s.sealer.Append(nil, x509.MarshalPKCS1PrivateKey(key), nil),
		Certificates: append([][]byte{der}, old.Certificates[:min(len(old.Certificates), maxCertificates-1)]...),
	}
	revision, err := s.records.Put(ctx, recordKey, jsclient.JSON(r), old.revision)
	if err != nil {
		return nil, err
	}
	return s.cache(r, revision, old.readAt), nil
}

// idOf returns a fingerprint. Verifiers cache certificates by URL, so each needs its own.
func idOf(der []byte) string {
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:16])
}
