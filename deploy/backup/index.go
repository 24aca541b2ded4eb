package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dms/deploy/backup/backupstore"
	"dms/mapping"
	"dms/tenancy"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// Format is the format of new backups. All earlier formats can be read; DESIGN.md lists them.
const Format = 7

const (
	indexName = "backup.json"
	// unfinishedName is the index of a backup that goes on.
	unfinishedName = "unfinished.json"
)

// Index lists the contents of a backup and their locations. It is stored last, so each of its Projects is complete.
type Index struct {
	Format int `json:"format"`
	// Follower is set in a location that Follow keeps current. It precedes all fields of variable size; see checkOwner.
	Follower *owner `json:"follower,omitempty"`
	// Key identifies the key of an encrypted backup.
	Key      *KeyID     `json:"key,omitempty"`
	Version  string     `json:"version"` // of the program
	Started  time.Time  `json:"begun"`
	Ended    time.Time  `json:"ended,omitzero"`
	Files    int        `json:"files"` // with parts of streams
	Projects []*Project `json:"projects"`
	// Deleted lists recently deleted projects whose last copies a follower still keeps.
	Deleted []*Project `json:"deleted,omitempty"`
	// Missing lists the projects that could not be backed up.
	Missing []MissingProject `json:"missing,omitempty"`
	// Revocations are the revoked tokens of the whole service.
	Revocations []Setting `json:"revocations,omitempty"`
	// EncryptedRevocations replaces Revocations in a stored, encrypted index.
	EncryptedRevocations []byte `json:"encrypted_revocations,omitempty"`
	// MAC authenticates an encrypted index. It covers the compact index without this field and with an empty Sum.
	MAC string `json:"index_mac,omitempty"`
	// Sum is the SHA-256 of the compact index with an empty Sum. Earlier versions wrote none.
	Sum string `json:"index_sum"`

	lost []error // see CheckManifests
}

// Project is a project as it was when its backup ended.
type Project struct {
	ID        tenancy.ProjectID `json:"id"`
	Name      string            `json:"name,omitempty"`
	Limits    Limits            `json:"limits"`
	BoundOnly bool              `json:"bound_only,omitempty"`
	PubSub    bool              `json:"pub_sub,omitempty"`
	Started   time.Time         `json:"begun,omitzero"` // by the clock of the node; earlier versions set none
	Ended     time.Time         `json:"ended,omitzero"` // by the clock of the node; zero while the backup goes on
	Streams   []*Stream         `json:"streams"`
	// Settings are records of the service about the project: access keys and alarms, with secrets that are sealed.
	Settings []Setting `json:"settings,omitempty"`
	// Frozen is the state of the project during the backup. A restore does not freeze the project.
	Frozen bool `json:"frozen,omitempty"`
	// Held makes a restore hold the project. It is set if the project was held, or if another cluster may serve it after a move.
	Held bool `json:"held,omitempty"`
	// Moved means that the project was one side of a move, so that another cluster may have a newer copy. It implies Held.
	Moved bool `json:"moved,omitempty"`
	// Manifest replaces Streams and Settings in the stored index of a follower.
	Manifest *Part `json:"manifest,omitempty"`
	// Summary and Encrypted are those of manifest.
	Summary   *Summary `json:"summary,omitempty"`
	Encrypted []byte   `json:"encrypted,omitempty"`

	key         *Key      // decrypts the parts
	revocations []Setting // of the index
	fingerprint string    // of the project's streams when the copy began; see mapping.BackupBase
}

// Limits are those of tenancy.
type Limits struct {
	Queues         int   `json:"queues"`
	GroupsPerQueue int   `json:"groups_per_queue"`
	StoredBytes    int64 `json:"stored_bytes"`

	Topics                tenancy.OptionalLimit `json:"topics,omitempty"`
	SubscriptionsPerTopic tenancy.OptionalLimit `json:"subscriptions_per_topic,omitempty"`
	Alarms                int                   `json:"alarms,omitempty"`

	RequestsPerSecond int   `json:"requests_per_second,omitempty"`
	BytesPerSecond    int64 `json:"bytes_per_second,omitempty"`
}

type Setting struct {
	Kind  string          `json:"kind"`
	Key   string          `json:"key"`
	Value json.RawMessage `json:"value"`
}

type Stream struct {
	Config   jetstream.StreamConfig `json:"config"`
	First    uint64                 `json:"first"` // messages before it are not there any more
	Last     uint64                 `json:"last"`
	Messages uint64                 `json:"messages"` // about
	Bytes    uint64                 `json:"bytes"`
	Started  time.Time              `json:"begun,omitzero"` // when it was read last, by the clock of the node
	Created  time.Time              `json:"created,omitzero"`
	Exact    mapping.ExactCopy      `json:"exact,omitzero"`
	Parts    []Part                 `json:"parts,omitempty"`

	whole *Stream // of which this is the tail; see tailOf
}

// State returns the stream state that JetStream needs for a restore.
func (s Stream) State() jetstream.StreamState {
	return jetstream.StreamState{Msgs: min(s.Messages, s.Last+1-s.First), Bytes: s.Bytes, FirstSeq: s.First, LastSeq: s.Last}
}

// Part is some messages of a stream, compressed, in a file of the backup.
type Part struct {
	File int    `json:"file"`
	At   int64  `json:"at"`
	Size int64  `json:"size"`
	Sum  string `json:"sum"`  // SHA-256 of the stored bytes
	Last uint64 `json:"last"` // sequence of the last message
	// Stored is the time of the last message in Unix nanoseconds. Earlier versions set none.
	Stored int64 `json:"stored,omitempty"`
	// Digest is set if the part is encrypted. It is a keyed hash of the content; a plain hash would confirm guesses.
	Digest string `json:"digest,omitempty"`
}

func (p Part) encrypted() bool { return p.Digest != "" }

// contentID is equal for parts with the same content and key.
func (p Part) contentID() string { return cmp.Or(p.Digest, p.Sum) }

func fileName(n int) string { return fmt.Sprintf("messages-%06d", n) }

func (x *Index) Project(id tenancy.ProjectID) *Project {
	for _, p := range x.Projects {
		if p.ID == id {
			return p
		}
	}
	return nil
}

// stream returns the stream with the name, which it adds if needed.
func (p *Project) stream(name string) *Stream {
	for _, s := range p.Streams {
		if s.Config.Name == name {
			return s
		}
	}
	s := &Stream{Config: jetstream.StreamConfig{Name: name}}
	p.Streams = append(p.Streams, s)
	return s
}

// AsOf returns the time before which the copy has every accepted message that was not settled.
func (p *Project) AsOf() time.Time { return cmp.Or(p.Started, p.Ended) }

// AsOf returns the time of the oldest project in the backup.
func (x *Index) AsOf() time.Time {
	oldest := x.Ended
	for _, p := range x.Projects {
		if at := p.AsOf(); !at.IsZero() && at.Before(oldest) {
			oldest = at
		}
	}
	return oldest
}

// encode sets the format and the checksum, and returns the index as it is stored. A nil key leaves it unencrypted.
func (x *Index) encode(key *Key) (_ []byte, err error) {
	x.Format, x.Sum = Format, ""
	for _, p := range x.Projects {
		p.revocations, p.key = x.Revocations, key
	}
	stored := x
	if key != nil {
		x.Key = &key.id
		if stored, err = x.encrypt(key); err != nil {
			return nil, err
		}
	}
	stored.Sum = sum(jsclient.JSON(stored))
	return jsclient.JSON(stored), nil
}

func (x *Index) write(ctx context.Context, to backupstore.Store, name string, key *Key) error {
	data, err := x.encode(key)
	if err != nil {
		return err
	}
	return to.Write(ctx, name, data)
}

// parseIndex decrypts an encrypted index, unless key is nil.
func parseIndex(data []byte, key *Key) (*Index, error) {
	x := &Index{}
	if err := json.Unmarshal(data, x); err != nil {
		return nil, fmt.Errorf("the backup index is corrupt: %w", err)
	}
	if x.Format < 1 || x.Format > Format {
		return nil, fmt.Errorf("the backup has format %d, and this version of dms reads formats up to %d", x.Format, Format)
	}
	var compact bytes.Buffer
	_ = json.Compact(&compact, data) // it was parsed above
	unsummed := bytes.Replace(compact.Bytes(), []byte(x.Sum), nil, 1)
	if x.Sum != "" && sum(unsummed) != x.Sum {
		return nil, errors.New("the backup index is corrupt: checksum mismatch")
	}
	for _, p := range slices.Concat(x.Projects, x.Deleted) {
		if p == nil {
			return nil, errors.New("the backup index is corrupt: empty project")
		}
		if slices.ContainsFunc(p.Streams, isInvalid) {
			return nil, errors.New("the backup index is corrupt: invalid stream")
		}
	}
	for _, m := range x.Missing {
		if slices.Contains(m.Streams, nil) {
			return nil, errors.New("the backup index is corrupt: invalid stream")
		}
	}
	if x.Key != nil && key != nil {
		if err := x.decrypt(key, unsummed); err != nil {
			return nil, err
		}
	}
	for _, p := range slices.Concat(x.Projects, x.Deleted) {
		p.revocations = x.Revocations
	}
	return x, nil
}

// MissingProject is a project whose backup failed.
type MissingProject struct {
	ID    tenancy.ProjectID `json:"id"`
	Name  string            `json:"name,omitempty"`
	Error string            `json:"error"`
	// Streams have the parts that were copied. They cannot be restored, but the next attempt reuses them.
	Streams []*Stream `json:"streams,omitempty"`
}

// String names the project and the cause, quoted for a terminal.
func (m MissingProject) String() string {
	return fmt.Sprintf("%s: %q", describe(m.ID, m.Name), m.Error)
}

func describe(id tenancy.ProjectID, name string) string {
	if name == "" {
		return fmt.Sprintf("project %s", id)
	}
	return fmt.Sprintf("project %s (%q)", id, name)
}

// ErrIncomplete means that a backup lacks some projects. The others can be restored.
var ErrIncomplete = errors.New("the backup is incomplete")

// CheckComplete returns an ErrIncomplete that names the missing projects, or nil if there are none.
func (x *Index) CheckComplete() error {
	if len(x.Missing) == 0 {
		return nil
	}
	var lines strings.Builder
	for _, m := range x.Missing {
		fmt.Fprintf(&lines, "\n  missing: %s", m)
	}
	return fmt.Errorf("%w:%s", ErrIncomplete, lines.String())
}
