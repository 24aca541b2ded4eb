package backup

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"dms/deploy/keyring"
	"dms/tenancy/storage/jsclient"

	"filippo.io/age"
	"github.com/klauspost/compress/s2"
)

// Key encrypts and authenticates the backups of a cluster. It is symmetric, so write access to a location cannot forge an
// encrypted backup. It can substitute an unencrypted one, which a follower adopts.
type Key struct {
	id        KeyID
	recipient *age.ScryptRecipient
	identity  *age.ScryptIdentity
	macKey    []byte
}

// KeyID names the key of a backup without revealing it.
type KeyID struct {
	Cluster     string `json:"cluster"` // cluster.id in the keys directory
	Fingerprint string `json:"fingerprint"`
}

// scryptWorkFactor is the minimum, because the passphrase has 256 random bits.
const scryptWorkFactor = 1

func LoadKey(dir string) (*Key, error) {
	set, err := keyring.Load(dir)
	if err != nil {
		return nil, err
	}
	return newKey(set)
}

func newKey(set *keyring.Set) (_ *Key, err error) {
	encryption, authentication := set.Backup()
	k, passphrase := &Key{macKey: authentication}, hex.EncodeToString(encryption)
	if k.recipient, err = age.NewScryptRecipient(passphrase); err != nil {
		return nil, err
	}
	if k.identity, err = age.NewScryptIdentity(passphrase); err != nil {
		return nil, err
	}
	k.recipient.SetWorkFactor(scryptWorkFactor)
	k.identity.SetMaxWorkFactor(scryptWorkFactor)
	k.id = KeyID{Cluster: set.ClusterID().String(), Fingerprint: k.mac("fingerprint", nil)}
	return k, nil
}

// mac returns a 128-bit HMAC in hexadecimal.
func (k *Key) mac(purpose string, data []byte) string {
	h := hmac.New(sha256.New, k.macKey)
	h.Write([]byte(purpose + "\x00"))
	h.Write(data)
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// encrypt appends data to out as an age file.
func (k *Key) encrypt(out *bytes.Buffer, data []byte) error {
	out.Grow(len(data) + len(data)>>12 + 256) // a tag for each 64 KiB, and the header
	w, err := age.Encrypt(out, k.recipient)
	if err != nil {
		return err
	}
	_, err = w.Write(data)
	return errors.Join(err, w.Close())
}

var ErrNoKey = errors.New("the backup is encrypted, and no keys were given")

var ErrWrongKey = errors.New("the backup is encrypted with other keys")

func (k *Key) decrypt(data []byte) ([]byte, error) {
	if k == nil {
		return nil, ErrNoKey
	}
	out := bytes.NewBuffer(make([]byte, 0, len(data)+bytes.MinRead))
	r, err := age.Decrypt(bytes.NewReader(data), k.identity)
	if err == nil {
		_, err = io.Copy(out, r)
	}
	if err != nil {
		return nil, fmt.Errorf("decrypt the backup: %w", err)
	}
	return out.Bytes(), nil
}

func (k *Key) encryptJSON(value any) ([]byte, error) {
	var out bytes.Buffer
	//lint:ignore SA1019 The backup format uses S2.
	err := k.encrypt(&out, s2.Encode(nil, jsclient.JSON(value)))
	return out.Bytes(), err
}

func (k *Key) decryptJSON(data []byte, into any) error {
	data, err := k.decrypt(data)
	if err == nil {
		data, err = s2.Decode(nil, data)
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

// contentID returns the Part.contentID that data with this checksum gets. A nil key stands for an unencrypted backup.
func (k *Key) contentID(plainSum string) string {
	if k == nil {
		return plainSum
	}
	return k.mac("content", []byte(plainSum))
}

// appendPart appends a plain part to out in its stored form, and returns its description. A nil key leaves it unencrypted.
func (k *Key) appendPart(out *bytes.Buffer, p Part, data []byte) (Part, error) {
	if k == nil {
		out.Write(data)
		return p, nil
	}
	start := out.Len()
	if err := k.encrypt(out, data); err != nil {
		return p, err
	}
	stored := out.Bytes()[start:]
	p.Digest, p.Sum, p.Size = k.contentID(p.Sum), sum(stored), int64(len(stored))
	return p, nil
}

// decryptPart returns the content of a stored part.
func (k *Key) decryptPart(p Part, data []byte) ([]byte, error) {
	if !p.encrypted() {
		return data, nil
	}
	return k.decrypt(data)
}
