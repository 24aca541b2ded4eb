// Package seal encrypts small values that only the nodes of a cluster can open, such as tokens and stored secrets.
package seal

import (
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"

	"golang.org/x/crypto/chacha20poly1305"
)

// Key is a sealing key. All nodes have the same keys.
type Key struct {
	ID     byte // unique among the keys; each box begins with it
	Secret [32]byte
}

// LogValue, String and GoString leave out the secret.
func (k Key) LogValue() slog.Value { return slog.StringValue(k.String()) }

func (k Key) String() string { return fmt.Sprintf("sealing key %d", k.ID) }

func (k Key) GoString() string { return k.String() }

// Sealer seals with its first key and opens with all, so a key can be replaced while in use. It is safe for concurrent use.
type Sealer struct {
	newest byte
	aeads  map[byte]cipher.AEAD
}

// New needs at least one key. The keys must have different IDs, and none may be all zeros.
func New(keys []Key) (*Sealer, error) {
	if len(keys) == 0 {
		return nil, errors.New("no sealing key")
	}
	s := &Sealer{newest: keys[0].ID, aeads: make(map[byte]cipher.AEAD, len(keys))}
	for _, k := range keys {
		if k.Secret == [32]byte{} {
			return nil, fmt.Errorf("%s is all zeros", k)
		}
		if s.aeads[k.ID] != nil {
			return nil, fmt.Errorf("%s is given twice", k)
		}
		aead, err := chacha20poly1305.NewX(k.Secret[:])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", k, err)
		}
		s.aeads[k.ID] = aead
	}
	return s, nil
}

const head = 1 + chacha20poly1305.NonceSizeX

// Overhead is how many bytes longer a box is than its plaintext.
const Overhead = head + chacha20poly1305.Overhead

// Append seals plain into a box, and appends that to dst. Open needs the same associated data.
//
//	key id 1 | nonce 24 | XChaCha20-Poly1305 over plain, with associated and key id
func (s *Sealer) Append(dst, plain, associated []byte) []byte {
	at := len(dst)
	dst = append(dst, s.newest)
	dst = append(dst, make([]byte, chacha20poly1305.NonceSizeX)...)
	nonce := dst[at+1:]
	rand.Read(nonce) // never fails
	return s.aeads[s.newest].Seal(dst, nonce, plain, named(associated, s.newest))
}

// AppendRepeatably is Append with a nonce that derives from the content, so equal content gives equal boxes. The nonce lets anyone
// confirm a guess of the whole content, so plain must include a random value.
func (s *Sealer) AppendRepeatably(dst, plain, associated []byte) []byte {
	inner := sha256.Sum256(associated)
	sum := sha256.Sum256(append(inner[:], plain...))
	nonce := sum[:chacha20poly1305.NonceSizeX]
	return s.aeads[s.newest].Seal(append(append(dst, s.newest), nonce...), nonce, plain, named(associated, s.newest))
}

// named adds the id of the key to the associated data.
func named(associated []byte, id byte) []byte {
	return append(associated[:len(associated):len(associated)], id)
}

// Newest reports whether the box was sealed with the first key.
func (s *Sealer) Newest(box []byte) bool { return len(box) > 0 && box[0] == s.newest }

// Why a box cannot be opened. Untrusted callers may read these errors.
var (
	ErrKey    = errors.New("sealed with a key that is not in use")
	ErrForged = errors.New("not authentic")
)

// Open returns the plaintext of a box. The error is ErrKey if its key is gone, otherwise ErrForged.
func (s *Sealer) Open(box, associated []byte) ([]byte, error) {
	if len(box) < Overhead {
		return nil, ErrForged
	}
	aead := s.aeads[box[0]]
	if aead == nil {
		return nil, ErrKey
	}
	plain, err := aead.Open(nil, box[1:head], box[head:], named(associated, box[0]))
	if err != nil {
		return nil, ErrForged
	}
	return plain, nil
}
