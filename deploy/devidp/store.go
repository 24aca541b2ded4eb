package devidp

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"maps"
	"strings"
	"sync"
	"time"

	jose "github.com/go-jose/go-jose/v4"
	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"
)

const (
	tokenTTL    = time.Hour        // access and ID tokens
	signInTTL   = 10 * time.Minute // from the request to the exchange of the code
	refreshTTL  = 24 * time.Hour
	maxSessions = 1000 // requests, and refresh tokens, at one time
)

var errUnknown = errors.New("unknown or expired")

// store is op's Storage and its Crypto. It keeps everything in memory.
type store struct {
	issuer string
	users  map[string]User // never changed
	key    signingKey
	client client
	now    func() time.Time

	mu        sync.Mutex
	requests  map[string]*session // by id
	codes     map[string]string   // to ids of requests
	refreshes map[string]*session // by refresh token
	devices   map[string]*session // by device code; their id is the user code
	pending   map[string]pending  // access tokens to be signed, by id
}

// pending is an access token that is created but not signed yet. op requests it in two calls, one right after the other.
type pending struct {
	user    string
	client  string
	scopes  []string
	expires time.Time
}

var (
	_ op.Storage                   = (*store)(nil)
	_ op.CanSetUserinfoFromRequest = (*store)(nil)
	_ op.Crypto                    = (*store)(nil)
)

func newStore(o Options, users map[string]User, key signingKey, path string) *store {
	return &store{
		issuer: o.Issuer, users: users, key: key, now: o.Now,
		client:    client{id: ConsoleClient, path: path, redirects: o.Redirects, logoutRedirects: o.LogoutRedirects},
		requests:  make(map[string]*session),
		codes:     make(map[string]string),
		refreshes: make(map[string]*session),
		devices:   make(map[string]*session),
		pending:   make(map[string]pending),
	}
}

func (s *store) checkPassword(name, password string) error {
	u, known := s.users[name]
	got, want := sha256.Sum256([]byte(password)), sha256.Sum256([]byte(u.Password))
	if subtle.ConstantTimeCompare(got[:], want[:]) != 1 || !known {
		return errors.New("user name or password is wrong")
	}
	return nil
}

// signIn checks the password and marks the request as signed in.
func (s *store) signIn(id, name, password string) error {
	if err := s.checkPassword(name, password); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.live(s.requests, id)
	if !ok {
		return errors.New("this page has expired: sign in again")
	}
	done := *r
	done.user, done.signedIn = name, s.now()
	s.requests[id] = &done
	return nil
}

// live returns a session that has not expired. The caller holds mu.
func (s *store) live(all map[string]*session, key string) (*session, bool) {
	r, ok := all[key]
	if !ok || !s.now().Before(r.ends) {
		return nil, false
	}
	return r, true
}

// put adds a session and removes those that have expired. If there are too many, it rejects new ones. The caller holds mu.
func (s *store) put(all map[string]*session, key string, r *session) error {
	maps.DeleteFunc(all, func(_ string, old *session) bool { return !s.now().Before(old.ends) })
	maps.DeleteFunc(s.codes, func(_, id string) bool { return s.requests[id] == nil })
	if len(all) >= maxSessions {
		return oidc.ErrServerError().WithDescription("too many concurrent sign-ins")
	}
	all[key] = r
	return nil
}

func (s *store) CreateAuthRequest(_ context.Context, r *oidc.AuthRequest, _ string) (op.AuthRequest, error) {
	if len(r.Prompt) == 1 && r.Prompt[0] == oidc.PromptNone {
		// There is never an existing sign-in.
		return nil, oidc.ErrLoginRequired()
	}
	// op itself would notice a missing challenge only when the code is exchanged, and would accept plain ones.
	if r.CodeChallenge == "" || r.CodeChallengeMethod != oidc.CodeChallengeMethodS256 {
		return nil, oidc.ErrInvalidRequest().WithDescription("PKCE with S256 is required")
	}
	a := &session{
		id: rand.Text(), client: r.ClientID, redirect: r.RedirectURI, state: r.State, nonce: r.Nonce,
		mode: r.ResponseMode, kind: r.ResponseType, scopes: r.Scopes,
		challenge: &oidc.CodeChallenge{Challenge: r.CodeChallenge, Method: r.CodeChallengeMethod},
		ends:      s.now().Add(signInTTL),
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.put(s.requests, a.id, a); err != nil {
		return nil, err
	}
	return a, nil
}

func (s *store) AuthRequestByID(_ context.Context, id string) (op.AuthRequest, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.live(s.requests, id)
	if !ok {
		return nil, errUnknown
	}
	return r, nil
}

func (s *store) AuthRequestByCode(_ context.Context, code string) (op.AuthRequest, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.live(s.requests, s.codes[code])
	if !ok {
		return nil, errUnknown
	}
	return r, nil
}

func (s *store) SaveAuthCode(_ context.Context, id, code string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.codes[code] = id
	return nil
}

// DeleteAuthRequest is called when the code has been exchanged. A code works only once.
func (s *store) DeleteAuthRequest(_ context.Context, id string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.requests, id)
	maps.DeleteFunc(s.codes, func(_, request string) bool { return request == id })
	return nil
}

func (s *store) CreateAccessToken(_ context.Context, r op.TokenRequest) (string, time.Time, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	id, expires := s.create(r)
	return id, expires, nil
}

// create prepares an access token. The caller holds mu.
func (s *store) create(r op.TokenRequest) (id string, expires time.Time) {
	now := s.now()
	maps.DeleteFunc(s.pending, func(_ string, p pending) bool { return !now.Before(p.expires) })
	id, expires = rand.Text(), now.Add(tokenTTL)
	s.pending[id] = pending{user: r.GetSubject(), client: sessionOf(r).client, scopes: r.GetScopes(), expires: expires}
	return id, expires
}

func (s *store) CreateAccessAndRefreshTokens(_ context.Context, r op.TokenRequest, current string) (string, string, time.Time, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if current != "" {
		// A refresh token works only once. Of two requests at the same time, one fails here.
		if _, ok := s.refreshes[current]; !ok {
			return "", "", time.Time{}, oidc.ErrInvalidGrant()
		}
		delete(s.refreshes, current)
	}
	next := sessionOf(r)
	next.ends = s.now().Add(refreshTTL)
	refresh := rand.Text()
	if err := s.put(s.refreshes, refresh, &next); err != nil {
		return "", "", time.Time{}, err
	}
	id, expires := s.create(r)
	return id, refresh, expires, nil
}

func (s *store) TokenRequestByRefreshToken(_ context.Context, token string) (op.RefreshTokenRequest, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.live(s.refreshes, token)
	if !ok {
		return nil, errUnknown
	}
	// op changes the scopes of its argument.
	own := *r
	return &own, nil
}

// Encrypt returns a random string for a code. For an access token, op passes the ID and the subject, and it returns an RFC 9068 JWT, which
// op cannot create because it gives all its JWTs the type of ID tokens.
func (s *store) Encrypt(text string) (string, error) {
	id, _, isToken := strings.Cut(text, ":")
	if !isToken {
		return rand.Text(), nil
	}
	s.mu.Lock()
	p, ok := s.pending[id]
	delete(s.pending, id)
	s.mu.Unlock()
	if !ok {
		return "", errUnknown
	}
	return s.sign(accessType, s.users[p.user], p.client, id, []string{Audience}, p.scopes, p.expires)
}

// Decrypt is the inverse of Encrypt for access tokens.
func (s *store) Decrypt(token string) (string, error) {
	c, err := s.verify(token)
	if err != nil {
		return "", err
	}
	return c.ID + ":" + c.Subject, nil
}

func (s *store) SigningKey(context.Context) (op.SigningKey, error) { return s.key, nil }

func (s *store) SignatureAlgorithms(context.Context) ([]jose.SignatureAlgorithm, error) {
	return []jose.SignatureAlgorithm{s.key.SignatureAlgorithm()}, nil
}

func (s *store) KeySet(context.Context) ([]op.Key, error) {
	return []op.Key{publicKey{s.key}}, nil
}

func (s *store) Health(context.Context) error { return nil }
