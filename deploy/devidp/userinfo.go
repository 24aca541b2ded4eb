package devidp

import (
	"context"
	"errors"
	"maps"
	"slices"

	jose "github.com/go-jose/go-jose/v4"
	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"
)

var errNotServed = errors.New("not served by the development identity provider")

// SetUserinfoFromRequest puts the user into an ID token.
func (s *store) SetUserinfoFromRequest(_ context.Context, info *oidc.UserInfo, r op.IDTokenRequest, _ []string) error {
	return s.describe(info, r.GetSubject())
}

// SetUserinfoFromToken serves the userinfo endpoint.
func (s *store) SetUserinfoFromToken(_ context.Context, info *oidc.UserInfo, _, subject, _ string) error {
	return s.describe(info, subject)
}

func (s *store) describe(info *oidc.UserInfo, subject string) error {
	u, ok := s.users[subject]
	if !ok {
		return errUnknown
	}
	info.Subject = u.Name
	info.Name = u.FullName
	info.PreferredUsername = u.Name
	info.AppendClaims(ProjectsClaim, projectsOf(u))
	return nil
}

// SetUserinfoFromScopes does nothing, because SetUserinfoFromRequest replaces it.
func (s *store) SetUserinfoFromScopes(context.Context, *oidc.UserInfo, string, string, []string) error {
	return nil
}

// GetPrivateClaimsFromScopes is for JWTs that op signs. Ours are signed in mint.go.
func (s *store) GetPrivateClaimsFromScopes(context.Context, string, string, []string) (map[string]any, error) {
	return nil, nil
}

func (s *store) GetClientByClientID(ctx context.Context, id string) (op.Client, error) {
	if id == CLIClient {
		return client{id: CLIClient}, nil
	}
	if id != ConsoleClient {
		return nil, errUnknown
	}
	c := s.client
	for _, urls := range []*[]string{&c.redirects, &c.logoutRedirects} {
		for _, u := range *urls {
			*urls = append(slices.Clip(*urls), atClientAddress(ctx, u))
		}
	}
	return c, nil
}

// TerminateSession removes the refresh tokens of a user at the client.
func (s *store) TerminateSession(_ context.Context, user, client string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.refreshes, func(_ string, r *session) bool { return r.user == user && r.client == client })
	return nil
}

// RevokeToken removes a refresh token. Access tokens cannot be revoked, because verifiers never query the provider.
func (s *store) RevokeToken(_ context.Context, token, _, client string) *oidc.Error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.refreshes[token]
	if !ok {
		return nil
	}
	if r.client != client {
		return oidc.ErrInvalidClient().WithDescription("token was not issued for this client")
	}
	delete(s.refreshes, token)
	return nil
}

func (s *store) GetRefreshTokenInfo(_ context.Context, _, token string) (user, id string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.live(s.refreshes, token)
	if !ok {
		return "", "", op.ErrInvalidRefreshToken
	}
	return r.user, token, nil
}

// The rest of op's Storage is for clients with secrets or keys. There are none.

func (s *store) AuthorizeClientIDSecret(context.Context, string, string) error { return errNotServed }

func (s *store) SetIntrospectionFromToken(context.Context, *oidc.IntrospectionResponse, string, string, string) error {
	return errNotServed
}

func (s *store) GetKeyByIDAndClientID(context.Context, string, string) (*jose.JSONWebKey, error) {
	return nil, errNotServed
}

func (s *store) ValidateJWTProfileScopes(context.Context, string, []string) ([]string, error) {
	return nil, errNotServed
}
