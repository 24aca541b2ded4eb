package devidp

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func TestADeviceCodeWorksOnceAfterApproval(t *testing.T) {
	const issuer = "http://127.0.0.1" + Path
	p, err := New(Options{Development: true, Issuer: issuer, Users: []User{{Name: "demo", Password: "demo"}}})
	if err != nil {
		t.Fatal(err)
	}
	post := func(path string, form url.Values) (response map[string]any) {
		r, w := httptest.NewRequest(http.MethodPost, issuer+path, strings.NewReader(form.Encode())), httptest.NewRecorder()
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		p.ServeHTTP(w, r)
		if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil {
			t.Fatalf("%s: %v: %s", path, err, w.Body)
		}
		return response
	}
	code := post("/device_authorization", url.Values{"client_id": {CLIClient}, "scope": {"openid offline_access"}})
	poll := func() map[string]any {
		return post("/oauth/token", url.Values{
			"client_id": {CLIClient}, "grant_type": {"urn:ietf:params:oauth:grant-type:device_code"}, "device_code": {code["device_code"].(string)},
		})
	}
	if got := poll(); got["error"] != "authorization_pending" {
		t.Errorf("before approval: %v", got)
	}
	if err := p.store.approveDevice(code["user_code"].(string), "demo", "demo"); err != nil {
		t.Fatal(err)
	}
	if got := poll(); got["access_token"] == nil || got["refresh_token"] == nil || got["id_token"] == nil {
		t.Errorf("after approval: %v", got)
	}
	if got := poll(); got["error"] != "expired_token" {
		t.Errorf("a second time: %v", got)
	}
}
