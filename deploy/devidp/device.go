package devidp

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"
)

// This file implements the device authorization grant (RFC 8628).

var _ op.DeviceAuthorizationStorage = (*store)(nil)

func (s *store) StoreDeviceAuthorization(_ context.Context, client, deviceCode, userCode string, _ time.Time, scopes []string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.put(s.devices, deviceCode, &session{id: normalCode(userCode), client: client, scopes: scopes, ends: s.now().Add(signInTTL)})
}

// GetDeviceAuthorizatonState reports an approval once, so that a device code cannot be reused. The spelling is op's.
func (s *store) GetDeviceAuthorizatonState(_ context.Context, client, deviceCode string) (*op.DeviceAuthorizationState, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.live(s.devices, deviceCode)
	if !ok || r.client != client {
		return &op.DeviceAuthorizationState{}, nil // op responds with expired_token
	}
	if r.Done() {
		delete(s.devices, deviceCode)
	}
	return &op.DeviceAuthorizationState{
		ClientID: client, Audience: r.GetAudience(), Scopes: r.scopes, Expires: time.Now().Add(r.ends.Sub(s.now())),
		Done: r.Done(), Subject: r.user, AMR: r.GetAMR(), AuthTime: r.signedIn,
	}, nil
}

func (s *store) approveDevice(userCode, name, password string) error {
	if err := s.checkPassword(name, password); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for deviceCode, r := range s.devices {
		if r.id == normalCode(userCode) && !r.Done() && s.now().Before(r.ends) {
			done := *r
			done.user, done.signedIn = name, s.now()
			s.devices[deviceCode] = &done
			return nil
		}
	}
	return errors.New(`the code is wrong or has expired: run "dms login" again`)
}

// answerPendingPolls responds to polls for a device that is not approved yet. op would write each of them to the default logger.
func (s *store) answerPendingPolls(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != op.DefaultEndpoints.Token.Relative() || r.ParseForm() != nil {
			next.ServeHTTP(w, r)
			return
		}
		deviceCode := r.PostForm.Get("device_code")
		s.mu.Lock()
		device, ok := s.live(s.devices, deviceCode)
		s.mu.Unlock()
		if !ok || device.Done() {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		_ = json.NewEncoder(w).Encode(oidc.ErrAuthorizationPending()) // fails only if the client has left
	})
}

func normalCode(userCode string) string {
	return strings.ToUpper(strings.NewReplacer("-", "", " ", "").Replace(userCode))
}

// sessionOf returns a copy of the sign-in for which op requests tokens.
func sessionOf(r op.TokenRequest) session {
	switch r := r.(type) {
	case *session:
		return *r
	case *op.DeviceAuthorizationState:
		// op rotates the refresh token of a session only if its response type is code.
		return session{client: r.ClientID, kind: oidc.ResponseTypeCode, scopes: r.Scopes, user: r.Subject, signedIn: r.AuthTime}
	}
	return session{}
}

func (l login) showDevice(w http.ResponseWriter, r *http.Request) {
	l.render(w, r, http.StatusOK, page{Device: true, UserCode: r.FormValue("user_code")})
}

func (l login) checkDevice(w http.ResponseWriter, r *http.Request) {
	code := r.PostFormValue("user_code")
	if err := l.store.approveDevice(code, r.PostFormValue("username"), r.PostFormValue("password")); err != nil {
		l.render(w, r, http.StatusUnauthorized, page{Device: true, UserCode: code, Message: err.Error()})
		return
	}
	l.render(w, r, http.StatusOK, page{Done: true})
}
