package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dms/tenancy/auth/oidc/oidctest"
	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/porttest"

	jose "github.com/go-jose/go-jose/v4"
	"golang.org/x/oauth2"
)

// deviceLogin runs "dms login", approves its code at the development provider, and returns the command's output.
func deviceLogin(t *testing.T, user string, code int, line string) string {
	t.Helper()
	var out testkit.Buffer
	done := make(chan int, 1)
	go func() { done <- runWith(t.Context(), nil, &out, &out, line) }()
	var link []string
	testkit.Eventually(t, func() (string, bool) {
		link = regexp.MustCompile(`(http\S+)\?user_code=(\S+)\n`).FindStringSubmatch(out.String())
		return out.String(), link != nil
	})
	for _, attempt := range []struct {
		code, password string
		status         int
	}{{link[2], "wrong", 401}, {"AAAA-AAAA", user, 401}, {strings.ToLower(link[2]), user, 200}, {link[2], user, 401}} {
		response, err := http.PostForm(link[1], url.Values{"user_code": {attempt.code}, "username": {user}, "password": {attempt.password}})
		if err != nil || response.Body.Close() != nil || response.StatusCode != attempt.status {
			t.Fatalf("%+v: %v, %v", attempt, response, err)
		}
	}
	if got := <-done; got != code {
		t.Fatalf("dms %s: exit code %d: %s", line, got, out.String())
	}
	return out.String()
}

// changeLogin changes the sign-in of the default profile, and returns its previous state.
func changeLogin(t *testing.T, change func(*oidcLogin)) (before oidcLogin) {
	t.Helper()
	if err := updateProfiles(t.Context(), func(all *profiles) error {
		before = *all.All["default"].OIDC
		change(all.All["default"].OIDC)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return before
}

func expire(l *oidcLogin) { l.Token, l.RefreshAt, l.ExpiresAt = "expired", time.Time{}, time.Time{} }

func TestLoginWithOIDC(t *testing.T) {
	service(t)
	endpoint := os.Getenv("DMS_ENDPOINT")
	login := "login --endpoint " + endpoint
	succeeds(t, "", "queue create orders")
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("DMS_ENDPOINT", "")

	t.Run("check explains tokens of dms dev", func(t *testing.T) {
		if out := expect(t, os.Getenv("DMS_TOKEN"), exitOK, "(demo): manager", "check --token -"); strings.Contains(out, "Note:") {
			t.Errorf("unexpected note:\n%s", out)
		}
		succeeds(t, "accepted", "check --token", os.Getenv("DMS_TOKEN_FILE"))
		fails(t, "can be exchanged", "check --token", os.Getenv("DMS_ID_TOKEN_FILE"))
		expect(t, "opaque", exitFailure, "not a JWT", "check --token -")
		for _, issuer := range []string{"", endpoint} {
			t.Setenv("DMS_ISSUER", issuer)
			expect(t, "", exitUsage, "--config is required", "check --token -")
		}
	})

	t.Run("device flow", func(t *testing.T) {
		expect(t, "", exitUsage, `--provider must be one of ["dev"]`, login+" --provider other")
		expect(t, "", exitUsage, "only one of", login+" --token-file a --access-key b")
		if out := deviceLogin(t, "viewer", exitFailure, login+" --project other"); !strings.Contains(out, `does not grant project "other"`) {
			t.Error(out)
		}
		demo := os.Getenv("DMS_PROJECT_ID")
		t.Setenv("DMS_PROJECT_ID", "")
		if out := deviceLogin(t, "demo", exitOK, login); !strings.Contains(out, "selected project "+demo+" (demo)") {
			t.Error(out)
		}
		succeeds(t, "orders", "queue list")
		fails(t, "not found", "queue show orders --project other")
		t.Setenv("DMS_PROJECT_ID", os.Getenv("DMS_PROJECT2_ID"))
		fails(t, "not found", "queue show orders")
		t.Setenv("DMS_PROJECT_ID", "")

		// The provider accepts a refresh token once, so only one of these commands may use it.
		first := changeLogin(t, expire)
		var commands sync.WaitGroup
		for range 8 {
			commands.Go(func() {
				if code, _, stderr := execute(t, "queue", "list"); code != exitOK {
					t.Error(stderr)
				}
			})
		}
		commands.Wait()
		if list := succeeds(t, `"provider": "dev"`, "profile list -o json"); strings.Contains(list, "eyJ") {
			t.Errorf("the list has a token: %s", list)
		}

		changeLogin(t, func(l *oidcLogin) { expire(l); l.Exchange = true })
		succeeds(t, "orders", "queue list")
		fails(t, `run "dms login default --project other"`, "queue list --project other")
		if token := succeeds(t, "", "token"); strings.HasPrefix(token, "eyJ") {
			t.Error("the ID token was not exchanged")
		}

		// A failed refresh does not matter until the token expires.
		changeLogin(t, func(l *oidcLogin) { l.RefreshAt, l.RefreshToken = time.Time{}, first.RefreshToken })
		succeeds(t, "orders", "queue list")
		changeLogin(t, expire)
		fails(t, `run "dms login default"`, "queue list")
		deviceLogin(t, "demo", exitOK, "login")
		replaced := changeLogin(t, func(*oidcLogin) {})
		if out := deviceLogin(t, "viewer", exitOK, "login"); !strings.Contains(out, "enter the code at "+endpoint) {
			t.Errorf("verification_uri is missing: %s", out)
		}
		if _, err := replaced.config().TokenSource(t.Context(), &oauth2.Token{RefreshToken: replaced.RefreshToken}).Token(); !isRejection(err) {
			t.Errorf("the refresh token of a replaced sign-in: %v", err)
		}
		changeLogin(t, expire)
		fails(t, "403", "queue delete orders")

		last := changeLogin(t, func(*oidcLogin) {})
		succeeds(t, "", "profile delete default")
		response, err := http.PostForm(last.TokenURL, url.Values{"grant_type": {"refresh_token"}, "client_id": {last.ClientID}, "refresh_token": {last.RefreshToken}})
		if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusBadRequest {
			t.Errorf("the refresh token of a deleted profile: %v, %v", response, err)
		}
	})

	t.Run("token file", func(t *testing.T) {
		succeeds(t, "current profile", login+" --project demo --token-file", os.Getenv("DMS_TOKEN_FILE"))
		succeeds(t, "orders", "queue list")
		fails(t, "the service log has the reason", login+" --token-file", os.Getenv("DMS_ID_TOKEN_FILE"))
		fails(t, "no such file", login+" --token-file", filepath.Join(t.TempDir(), "absent"))

		oneProject := writeTemp(t, os.Getenv("DMS_TOKEN")+"\r\n")
		for name, value := range map[string]string{"ENDPOINT": endpoint, "PROJECT_ID": "", "ACCESS_KEY": "", "TOKEN": ""} {
			t.Setenv("DMS_"+name, value)
		}
		fails(t, "set DMS_PROJECT_ID", "queue list")
		t.Setenv("DMS_TOKEN_FILE", oneProject)
		succeeds(t, "orders", "queue list")
	})
}

func TestATokenFileIsReadForEveryRequest(t *testing.T) {
	path := writeTemp(t, "")
	source := profile{TokenFile: path}.tokenSource(nil)
	for _, tt := range []struct{ text, want string }{{"", ""}, {"first\n", "first"}, {"", "first"}, {"second", "second"}} {
		if err := os.WriteFile(path, []byte(tt.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := source(t.Context()); got != tt.want || (err != nil) != (tt.want == "") {
			t.Errorf("the file has %q: got %q, %v, want %q", tt.text, got, err, tt.want)
		}
	}
}

func TestCheckExplainsAToken(t *testing.T) {
	p := oidctest.Start(t)
	config := func(issuer, more string) string {
		return "check --config " + writeTemp(t, fmt.Sprintf(`
identity_providers:
  - id: company
    issuer: %s
    audience: [dms]
    claims: {rules: [{expression: claims.jti == "1", message: wrong jti}]}
    %s
`, issuer, more))
	}
	now := time.Now()
	claims := func(changes oidctest.M) oidctest.M {
		c := p.Claims(changes)
		c["iat"], c["nbf"], c["exp"] = now.Unix(), now.Unix(), now.Add(time.Hour).Unix()
		return c
	}
	sign := func(changes oidctest.M) string {
		return oidctest.Sign(t, jose.RS256, "rsa", "JWT", oidctest.Keys(t).RSA, claims(changes))
	}
	check, good := config(p.URL, ""), sign(nil)
	out := expect(t, good+"\n", exitOK, "accepted", check+" --token -")
	for _, part := range []string{p.URL, `ok      claims.jti == "1"`, string(oidctest.Project1) + " (one): manager", "auto_provision"} {
		if !strings.Contains(out, part) || strings.Contains(out, good) {
			t.Errorf("want %q and no token in:\n%s", part, out)
		}
	}
	succeeds(t, `"accepted": true`, check+" -o json --token", writeTemp(t, good))
	fails(t, "FAILED  wrong jti", check+" --token", writeTemp(t, sign(oidctest.M{"jti": "2"})))
	fails(t, "can be exchanged", check+" --token", writeTemp(t, sign(oidctest.M{"nonce": "n"})))
	fails(t, `\x1b[2J`, check+" --token", writeTemp(t, sign(oidctest.M{"iss": "\x1b[2J"})))
	fails(t, "only the token", check+" --token", writeTemp(t, "Bearer "+good))

	down := "http://" + porttest.Address(t)
	token := writeTemp(t, sign(oidctest.M{"iss": down}))
	fails(t, "connection refused", config(down, "")+" --token", token)
	succeeds(t, "accepted", config(down, "jwks_file: "+writeTemp(t, oidctest.JSON(t, jose.JSONWebKeySet{Keys: p.Keys})))+" --token", token)
}

// inProcess is a transport that works with a fake clock.
type inProcess http.HandlerFunc

func (serve inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	serve(w, r)
	return w.Result(), nil
}

func TestDeviceFlowStaysSlowAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var gaps []time.Duration
		last := time.Now()
		provider := inProcess(func(w http.ResponseWriter, _ *http.Request) {
			switch gaps, last = append(gaps, time.Since(last)), time.Now(); len(gaps) {
			case 1:
				fmt.Fprint(w, `{"device_code":"d","interval":1,"expires_in":40}`)
			case 2:
				w.WriteHeader(http.StatusBadRequest)
				fmt.Fprint(w, `{"error":"slow_down"}`)
			case 3:
				w.WriteHeader(http.StatusServiceUnavailable)
			default:
				w.WriteHeader(http.StatusBadRequest)
				fmt.Fprint(w, `{"error":"authorization_pending"}`)
			}
		})
		cmd, config := newLogin(), (&oidcLogin{TokenURL: "/token"}).config()
		cmd.SetErr(io.Discard)
		config.Endpoint.DeviceAuthURL = "/device"
		_, err := deviceFlow(providerContext(t.Context(), &http.Client{Transport: provider}), cmd, config)
		if got, want := fmt.Sprint(gaps, err), "[0s 1s 6s 12s 12s] the code has expired"; !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestSignInFollowsNoRedirect(t *testing.T) {
	p := profile{Endpoint: testkit.Redirector(t).URL, AccessKey: "key", Secret: "secret"}
	c, err := p.httpClient()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.signIn(t.Context(), c); err == nil || !strings.Contains(err.Error(), "307") {
		t.Errorf("got %v", err)
	}
}
