package keyring

import (
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"log/slog"
	"slices"
	"uuid"

	"dms/tenancy/base/seal"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

const (
	secretLen    = 32 // bytes of the master secret and of every sealing key
	operatorName = "dms"
)

// Set is the keys of one cluster. Every node has the same.
type Set struct {
	clusterID uuid.UUID
	operator  nkeys.KeyPair
	signing   nkeys.KeyPair
	system    nkeys.KeyPair
	master    []byte
	sealing   []seal.Key
	store     []seal.Key // without the derived one
	routeTLS  *tls.Config
	routePin  string
}

// ClusterID identifies the cluster. It is not secret.
func (s *Set) ClusterID() uuid.UUID { return s.clusterID }

// OperatorSigning signs accounts and deletes them.
func (s *Set) OperatorSigning() nkeys.KeyPair { return s.signing }

// System is the account in which the cluster is administered.
func (s *Set) System() nkeys.KeyPair { return s.system }

// Master returns a copy of the secret from which account keys are derived.
func (s *Set) Master() []byte { return append([]byte(nil), s.master...) }

// Store returns the secrets that encrypt the stores, newest first. A new data directory uses the first; an older one records its key's ID.
// The last key always exists, has ID 0, and is derived from the master secret.
func (s *Set) Store() []seal.Key {
	return append(slices.Clone(s.store), seal.Key{Secret: [secretLen]byte(derive(s.master, "dms store", secretLen))})
}

// Backup returns the secrets that encrypt and authenticate backups. They derive from the master secret, which no rotation changes.
func (s *Set) Backup() (encryption, authentication []byte) {
	both := derive(s.master, "dms backup", 2*secretLen)
	return both[:secretLen], both[secretLen:]
}

// Sealing returns the keys that work only for this purpose, newest first. Seal with the first; open with the one that the text names.
func (s *Set) Sealing(purpose string) []seal.Key {
	out := make([]seal.Key, len(s.sealing))
	for i, k := range s.sealing {
		out[i] = seal.Key{ID: k.ID, Secret: [secretLen]byte(derive(k.Secret[:], "dms sealing "+purpose, secretLen))}
	}
	return out
}

func derive(secret []byte, purpose string, length int) []byte {
	key, err := hkdf.Key(sha256.New, secret, nil, purpose, length)
	if err != nil { // only for a short secret or a length of several KiB
		panic(err)
	}
	return key
}

// Operator returns the claims that every node trusts.
func (s *Set) Operator() (*jwt.OperatorClaims, error) {
	pub, err := s.operator.PublicKey()
	if err != nil {
		return nil, fmt.Errorf("read operator key: %w", err)
	}
	signing, err := s.signing.PublicKey()
	if err != nil {
		return nil, fmt.Errorf("read operator signing key: %w", err)
	}
	system, err := s.system.PublicKey()
	if err != nil {
		return nil, fmt.Errorf("read system account key: %w", err)
	}
	claims := jwt.NewOperatorClaims(pub)
	claims.Name = operatorName
	claims.SigningKeys.Add(signing)
	claims.SystemAccount = system
	// Not strict about signing keys, because the system account signs its users itself.
	token, err := claims.Encode(s.operator)
	if err != nil {
		return nil, fmt.Errorf("sign operator claims: %w", err)
	}
	return jwt.DecodeOperatorClaims(token)
}

// RouteTLS returns the TLS configuration between nodes, and the pin of its only certificate: the public key's SHA-256, in hex.
func (s *Set) RouteTLS() (*tls.Config, string) { return s.routeTLS.Clone(), s.routePin }

// LogValue shows the cluster and nothing else.
func (s *Set) LogValue() slog.Value {
	if s == nil {
		return slog.AnyValue(nil)
	}
	return slog.GroupValue(slog.String("cluster", s.clusterID.String()))
}

// String shows the cluster and nothing else, whatever the verb.
func (s *Set) String() string { return "keys of cluster " + s.clusterID.String() }

func (s *Set) GoString() string { return s.String() }

// Fingerprints identify the keys that can be rotated, by names such as "sealing 2". They do not reveal the keys.
func (s *Set) Fingerprints() map[string]string {
	all := make(map[string]string)
	for kind, keys := range map[Rotated][]seal.Key{Sealing: s.sealing, Store: s.store} {
		for _, k := range keys {
			sum := sha256.Sum256(append([]byte("dms key fingerprint"), k.Secret[:]...))
			all[fmt.Sprintf("%s %d", kind, k.ID)] = hex.EncodeToString(sum[:8])
		}
	}
	return all
}
