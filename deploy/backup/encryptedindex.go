package backup

import (
	"bytes"
	"crypto/hmac"
	"errors"
	"fmt"
	"slices"

	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// Without the key, an encrypted index shows names, limits, sizes, times and checksums; see DESIGN.md, "Encryption".

// outline returns the fields of streams that stay readable.
func outline(all []*Stream) []*Stream {
	readable := make([]*Stream, len(all))
	for i, s := range all {
		readable[i] = &Stream{Config: jetstream.StreamConfig{Name: s.Config.Name}, Messages: s.Messages, Bytes: s.Bytes, Parts: s.Parts}
	}
	return readable
}

// encrypt returns the manifest as an encrypted backup stores it.
func (m manifest) encrypt(key *Key) (manifest, error) {
	secret := manifest{Settings: m.Settings, Fingerprint: m.Fingerprint}
	for _, s := range m.Streams {
		s = new(*s)
		s.Parts = nil // the outline has them
		secret.Streams = append(secret.Streams, s)
	}
	data, err := key.encryptJSON(secret)
	return manifest{Streams: outline(m.Streams), Summary: m.Summary, Encrypted: data}, err
}

// decrypt reverses encrypt. It changes nothing if the manifest is plain, or if there is no key.
func (m manifest) decrypt(key *Key) (manifest, error) {
	if m.Encrypted == nil || key == nil {
		return m, nil
	}
	plain := manifest{Summary: m.Summary}
	if err := key.decryptJSON(m.Encrypted, &plain); err != nil {
		return m, err
	}
	if len(plain.Streams) != len(m.Streams) || slices.ContainsFunc(plain.Streams, isInvalid) {
		return m, errors.New("the backup index is corrupt: invalid stream")
	}
	for i, s := range plain.Streams {
		s.Parts = m.Streams[i].Parts
	}
	return plain, nil
}

// encrypt returns the index as an encrypted backup stores it, without its checksum.
func (x *Index) encrypt(key *Key) (_ *Index, err error) {
	stored := *x
	stored.Projects, stored.Missing = slices.Clone(x.Projects), slices.Clone(x.Missing)
	for i, p := range x.Projects {
		if p.Manifest != nil {
			continue
		}
		m, err := p.manifest().encrypt(key)
		if err != nil {
			return nil, err
		}
		stored.Projects[i] = new(*p)
		stored.Projects[i].setManifest(m)
	}
	for i, m := range x.Missing {
		stored.Missing[i].Streams = outline(m.Streams) // the next attempt needs only the parts
	}
	stored.Revocations, stored.EncryptedRevocations, stored.MAC, stored.Sum = nil, nil, "", ""
	if len(x.Revocations) > 0 {
		stored.EncryptedRevocations, err = key.encryptJSON(x.Revocations)
	}
	stored.MAC = key.mac("index", jsclient.JSON(stored))
	return &stored, err
}

// decrypt authenticates and completes a parsed index. unsummed is its compact text with an empty checksum.
func (x *Index) decrypt(key *Key, unsummed []byte) error {
	if x.Key.Fingerprint != key.id.Fingerprint {
		return fmt.Errorf("%w: it needs master.secret of the keys directory whose cluster.id is %q", ErrWrongKey, x.Key.Cluster)
	}
	signed := bytes.Replace(unsummed, []byte(`"index_mac":"`+x.MAC+`",`), nil, 1)
	if !hmac.Equal([]byte(x.MAC), []byte(key.mac("index", signed))) {
		return errors.New("the backup index was modified without the keys: authentication failed")
	}
	if x.EncryptedRevocations != nil {
		if err := key.decryptJSON(x.EncryptedRevocations, &x.Revocations); err != nil {
			return err
		}
	}
	for _, p := range slices.Concat(x.Projects, x.Deleted) {
		m, err := p.manifest().decrypt(key)
		if err != nil {
			return err
		}
		p.setManifest(m)
		p.key = key
	}
	return nil
}
