package tenancy

import (
	"errors"
	"log/slog"
	"time"
)

// ErrNoSession means that the session does not exist or has ended.
var ErrNoSession = errors.New("no such session")

// Session is a sign-in to the console. Its tokens never leave the service.
type Session struct {
	Provider string // the identity provider's id in this service
	Access   string // access token
	ID       string // ID token
	Refresh  string // "" if the provider gave none
	// ByID means that the ID token says who the caller is. Then the access token is for the
	// provider only.
	ByID    bool
	Expires time.Time // of the token that says who the caller is
	// Received is when the tokens were received. It is zero in sessions of older nodes.
	Received time.Time `json:",omitzero"`
	// UserInfo is the provider's UserInfo response, which adds claims to the ID token, or "".
	UserInfo string `json:",omitempty"`
	Started  time.Time
	Used     time.Time // when it was last used, to about a minute
	// Refreshing is until when a node may be renewing the tokens. Other nodes must not use the
	// refresh token until then.
	Refreshing time.Time
	// The session counts against the limits of Owner, an access key or user, and of Project.
	Owner   string    `json:",omitempty"`
	Project ProjectID `json:",omitempty"`
}

// LogValue, String and GoString leave out the tokens.
func (s Session) LogValue() slog.Value {
	return slog.GroupValue(slog.String("provider", s.Provider), slog.Time("started", s.Started))
}

func (s Session) String() string { return "session of " + s.Provider }

func (s Session) GoString() string { return s.String() }
