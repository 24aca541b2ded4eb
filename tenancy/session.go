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
	Provider string `json:"Provider"` // the identity provider's id in this service
	Access   string `json:"Access"`   // access token
	ID       string `json:"ID"`       // ID token
	Refresh  string `json:"Refresh"`  // "" if the provider gave none
	// ByID means that the ID token identifies the caller. Then the access token is for the
	// provider only.
	ByID    bool      `json:"ByID"`
	Expires time.Time `json:"Expires"` // of the token that identifies the caller
	// Received is when the tokens were received. It is zero in sessions of older nodes.
	Received time.Time `json:"Received,omitzero"`
	// UserInfo is the provider's UserInfo response, which adds claims to the ID token, or "".
	UserInfo string    `json:"UserInfo,omitempty"`
	Started  time.Time `json:"Started"`
	Used     time.Time `json:"Used"` // when it was last used, to about a minute
	// Refreshing is until when a node may be renewing the tokens. Other nodes must not use the
	// refresh token until then.
	Refreshing time.Time `json:"Refreshing"`
	// The session counts against the limits of Owner, an access key or user, and of Project.
	Owner   string    `json:"Owner,omitempty"`
	Project ProjectID `json:"Project,omitempty"`
}

// LogValue, String and GoString leave out the tokens.
func (s Session) LogValue() slog.Value {
	return slog.GroupValue(slog.String("provider", s.Provider), slog.Time("started", s.Started))
}

func (s Session) String() string { return "session of " + s.Provider }

func (s Session) GoString() string { return s.String() }
