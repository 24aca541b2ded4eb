package tenancy

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"strings"
	"time"
)

// MaxRoleSession is the longest lifetime of temporary credentials, as in AWS.
const MaxRoleSession = 12 * time.Hour

// A RoleSession describes the temporary credentials with which a caller has signed a request.
type RoleSession struct {
	Name    string // chosen by the client, and therefore not an identity
	Expires time.Time
	// ProjectCreated distinguishes the project from a later one with the same ID.
	ProjectCreated time.Time
}

// TemporaryCredentials are the credentials of a RoleSession.
type TemporaryCredentials struct {
	KeyID, Secret, SessionToken string
	Expires                     time.Time
}

// SessionExpiredError means that temporary credentials have expired. The caller may see it.
type SessionExpiredError struct {
	// InFlight means that they were valid when the request was signed, so a retry with renewed credentials can succeed.
	InFlight bool
}

func (*SessionExpiredError) Error() string { return "the temporary credentials have expired" }

// A temporary access key ID consists of the prefix that AWS uses, a random part, and a checksum that covers the project.
const (
	temporaryPrefix = "ASIA"
	temporaryRandom = 16
	temporaryCheck  = 8
)

// NewTemporaryKeyID returns a random access key ID for temporary credentials of the project.
func NewTemporaryKeyID(project ProjectID) string {
	return project.withChecksum(temporaryPrefix + rand.Text()[:temporaryRandom])
}

// IsTemporaryKeyID reports whether id has the form of a temporary access key ID.
func IsTemporaryKeyID(id string) bool {
	return len(id) == len(temporaryPrefix)+temporaryRandom+temporaryCheck && strings.HasPrefix(id, temporaryPrefix)
}

// OwnsTemporaryKey reports whether id can be a temporary access key ID of this project.
func (p ProjectID) OwnsTemporaryKey(id string) bool {
	return IsTemporaryKeyID(id) && id == p.withChecksum(id[:len(id)-temporaryCheck])
}

func (p ProjectID) withChecksum(start string) string {
	sum := sha256.Sum256([]byte(string(p) + start))
	return start + base32.StdEncoding.EncodeToString(sum[:])[:temporaryCheck]
}
