package tenancy

import (
	"cmp"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"
)

// Limits of access keys.
const (
	MaxAccessKeys     = 100 // of one project, without configured keys
	MaxKeyQueues      = 50  // of one key; they must fit into a token
	MaxKeyDescription = 160 // characters
)

// AccessKey describes an access key. It does not hold the secret.
type AccessKey struct {
	ID          string
	Project     ProjectID
	Description string
	KeyScope
	Created    time.Time // zero for a configured key
	CreatedBy  string    // subject; empty for a configured key
	Expires    time.Time // zero means never
	LastUsed   time.Time // to about ten minutes; zero means not known
	Rotated    time.Time // when it got its present secret; zero if it still has the first one
	OverlapEnd time.Time // until then the secret before is accepted, too
	Configured bool      // in the configuration of the nodes; users cannot change or delete it
	BasicAuth  bool      // the key may be sent with HTTP Basic authentication
}

// KeyScope lists a key's permissions: roles in the whole project, or permissions on single queues.
type KeyScope struct {
	Roles  []Role
	Queues map[string][]Permission
}

// Validate returns the first mistake in the scope. It does not check that the queues exist: a missing one permits nothing.
func (s KeyScope) Validate() error {
	switch {
	case len(s.Roles) > 0 && len(s.Queues) > 0:
		return fmt.Errorf("a key has roles or queues, not both")
	case len(s.Roles) == 0 && len(s.Queues) == 0:
		return fmt.Errorf("a key needs roles or queues")
	case len(s.Queues) > MaxKeyQueues:
		return fmt.Errorf("a key can be limited to at most %d queues", MaxKeyQueues)
	}
	for i, r := range s.Roles {
		if _, err := ParseRole(string(r)); err != nil {
			return err
		}
		if slices.Contains(s.Roles[:i], r) {
			return fmt.Errorf("role %s is given twice", r)
		}
	}
	for id, permissions := range s.Queues {
		if len(permissions) == 0 {
			return fmt.Errorf("queue %.64s has no permissions", id)
		}
		for i, p := range permissions {
			if _, err := ParseQueuePermission(p.String()); err != nil {
				return fmt.Errorf("queue %.64s: %s cannot be permitted on a queue", id, p)
			}
			if slices.Contains(permissions[:i], p) {
				return fmt.Errorf("queue %.64s: %s is given twice", id, p)
			}
		}
	}
	return nil
}

// Within reports whether the caller has all permissions of the scope in the project, and so may grant them to others.
func (s KeyScope) Within(id Identity, project ProjectID) bool {
	for _, r := range s.Roles {
		for p := Observe; p <= Inspect; p++ {
			if r.Allows(p) && !id.Can(p, project) {
				return false
			}
		}
	}
	for queue, permissions := range s.Queues {
		for _, p := range permissions {
			if !id.CanOn(p, project, queue) {
				return false
			}
		}
	}
	return true
}

// SendOnly reports whether the scope permits sending, and nothing else but observing.
func (s KeyScope) SendOnly() bool {
	producer := Identity{Grants: map[ProjectID]Grant{"": {Roles: []Role{Producer}}}}
	sends := slices.Contains(s.Roles, Producer)
	for _, permissions := range s.Queues {
		sends = sends || slices.Contains(permissions, Produce)
	}
	return sends && s.Within(producer, "")
}

// CheckBasicAuth returns an error if Basic authentication is enabled for a scope that does not allow it.
func (s KeyScope) CheckBasicAuth(enabled bool) error {
	if enabled && !s.SendOnly() {
		return fmt.Errorf("basic_auth requires a key that can only send: the producer role, or produce on its queues")
	}
	return nil
}

// Grant returns the scope as a grant in a project with the name.
func (s KeyScope) Grant(name string) Grant {
	return Grant{Name: name, Roles: s.Roles, Queues: s.Queues}
}

// PermissionNames returns queue permissions as they are stored: by name, so that a later version can change the numbers.
func PermissionNames(queues map[string][]Permission) map[string][]string {
	if len(queues) == 0 {
		return nil
	}
	names := make(map[string][]string, len(queues))
	for queue, permissions := range queues {
		for _, p := range permissions {
			names[queue] = append(names[queue], p.String())
		}
	}
	return names
}

// ParsePermissions parses the result of PermissionNames.
func ParsePermissions(names map[string][]string) (map[string][]Permission, error) {
	if len(names) == 0 {
		return nil, nil
	}
	queues := make(map[string][]Permission, len(names))
	for queue, all := range names {
		for _, name := range all {
			p, err := ParseQueuePermission(name)
			if err != nil {
				return nil, err
			}
			queues[queue] = append(queues[queue], p)
		}
	}
	return queues, nil
}

type NewAccessKey struct {
	Description string
	KeyScope
	Expires   time.Time // zero means never
	BasicAuth bool
	Request   string // if set, it identifies the request, whose repetitions by the same caller create no other key
}

// Validate returns the first mistake in the request.
func (k NewAccessKey) Validate(now time.Time) error {
	if err := ValidateKeyDescription(k.Description); err != nil {
		return err
	}
	if !k.Expires.IsZero() && !k.Expires.After(now) {
		return fmt.Errorf("the key's expiry time is in the past")
	}
	return cmp.Or(k.KeyScope.Validate(), k.CheckBasicAuth(k.BasicAuth))
}

func ValidateKeyDescription(s string) error {
	if utf8.RuneCountInString(s) > MaxKeyDescription {
		return fmt.Errorf("the description must have at most %d characters", MaxKeyDescription)
	}
	return nil
}

// KeyChange is a change of a key. Nil fields are left unchanged.
type KeyChange struct {
	Description *string
	Scope       *KeyScope
	Expires     *time.Time // the zero time means never
	BasicAuth   *bool
}
