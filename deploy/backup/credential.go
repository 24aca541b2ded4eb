package backup

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"dms/deploy"
	"dms/deploy/keyring"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/seal"
)

// The cluster's keys give access to all its data, so they are also the credential for backups; see DESIGN.md, "Authentication". Each
// request carries a sealed box with the time, a random key that authenticates the body, and the program's version.

const (
	scheme = "DMS-Backup "
	// goodFor is the lifetime of a credential, and the largest accepted clock difference.
	goodFor = 2 * time.Minute
	// protocolHeader is on every response of a node. Programs up to 0.8.0 show the text of a rejection only if it is present.
	protocolHeader, protocol = "Dms-Backup-Protocol", "3"
	timeSize                 = 8
	bodyKeySize              = 32
)

// Credential signs requests for backups, and checks them.
type Credential struct {
	boxes   *seal.Sealer
	version string
}

func NewCredential(set *keyring.Set) (*Credential, error) {
	sealing := set.Sealing("backup")
	boxes, err := seal.New(sealing)
	if err != nil {
		return nil, fmt.Errorf("backup credential: %w", err)
	}
	return &Credential{boxes, deploy.Build().Version}, nil
}

// sign authenticates a request and its body.
func (c *Credential) sign(r *http.Request) {
	key := make([]byte, bodyKeySize)
	rand.Read(key)
	content := slices.Concat(binary.BigEndian.AppendUint64(nil, uint64(time.Now().Unix())), key, []byte(c.version))
	if r.Body != nil {
		r.Body, r.GetBody, r.ContentLength = signBody(r.Body, key), nil, -1
	}
	r.Header.Set("Authorization", scheme+base64.RawURLEncoding.EncodeToString(c.boxes.Append(nil, content, signed(r))))
}

var errCredential = errors.New("the request is not signed with the keys of this cluster")

// check authenticates a request and returns the credential's unique ID. From then on the body yields only authenticated bytes.
func (c *Credential) check(r *http.Request) (id string, err error) {
	text, ok := strings.CutPrefix(r.Header.Get("Authorization"), scheme)
	if !ok {
		return "", errCredential
	}
	box, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return "", errCredential
	}
	id = sum(box)
	content, err := c.boxes.Open(box, signed(r))
	if err != nil || len(content) < timeSize {
		return "", errCredential
	}
	version := string(content[min(timeSize+bodyKeySize, len(content)):])
	if version != c.version {
		return "", fmt.Errorf("the dms program has version %s, and the node has %s; use the dms program of the nodes' version",
			cmp.Or(version, "unknown"), c.version)
	}
	if off := time.Since(time.Unix(int64(binary.BigEndian.Uint64(content)), 0)).Abs(); off > goodFor {
		return "", fmt.Errorf("the clocks of client and node differ by %s; at most %s is allowed", off.Round(time.Second), goodFor)
	}
	r.Body = verifyBody(r.Body, content[timeSize:][:bodyKeySize])
	return id, nil
}

// signed is the data that a credential is bound to.
func signed(r *http.Request) []byte {
	return []byte("dms backup 1 " + r.Method + " " + r.URL.EscapedPath())
}

// A signed body is a series of chunks: length (4 bytes), data, and an HMAC of the chunk's number and data. An empty chunk ends it.

const maxChunk = 64 << 10

var errBodySignature = errcode.Errorf(errcode.TokenInvalid, "the request body does not match its signature")

// chunks is a body that is produced one chunk at a time.
type chunks struct {
	io.Closer
	next   func(number uint64) ([]byte, error)
	number uint64
	rest   []byte
	err    error
}

func (c *chunks) Read(b []byte) (int, error) {
	for len(c.rest) == 0 {
		if c.err != nil {
			return 0, c.err
		}
		c.rest, c.err = c.next(c.number)
		c.number++
	}
	n := copy(b, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}

func chunkMAC(key []byte, number uint64, data []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write(binary.BigEndian.AppendUint64(nil, number))
	mac.Write(data)
	return mac.Sum(nil)
}

func signBody(body io.ReadCloser, key []byte) io.ReadCloser {
	buffer := make([]byte, maxChunk)
	return &chunks{Closer: body, next: func(number uint64) ([]byte, error) {
		n, err := io.ReadAtLeast(body, buffer, 1)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		return slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(n)), buffer[:n], chunkMAC(key, number, buffer[:n])), err
	}}
}

func verifyBody(body io.ReadCloser, key []byte) io.ReadCloser {
	buffer := make([]byte, maxChunk+sha256.Size)
	fill := func(n uint32) error {
		if _, err := io.ReadFull(body, buffer[:n]); err != nil {
			return fmt.Errorf("incomplete request body: %v", err) // not wrapped: readers take EOF errors for a regular end
		}
		return nil
	}
	return &chunks{Closer: body, next: func(number uint64) ([]byte, error) {
		if err := fill(4); err != nil {
			return nil, err
		}
		n := binary.BigEndian.Uint32(buffer)
		if n > maxChunk {
			return nil, errBodySignature
		}
		if err := fill(n + sha256.Size); err != nil {
			return nil, err
		}
		if !hmac.Equal(buffer[n:n+sha256.Size], chunkMAC(key, number, buffer[:n])) {
			return nil, errBodySignature
		}
		if n == 0 {
			return nil, io.EOF
		}
		return buffer[:n], nil
	}}
}
