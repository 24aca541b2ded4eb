package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The proxy stands for a container's port that is published under another number.
func TestDevWorksAtAPublishedPort(t *testing.T) {
	service(t)
	inner, err := url.Parse(os.Getenv("DMS_ENDPOINT"))
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{DisableKeepAlives: true}
	proxy := httptest.NewServer(&httputil.ReverseProxy{Transport: transport, Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", inner.Host }})
	defer proxy.Close()
	outer := strings.Replace(proxy.URL, "127.0.0.1", "localhost", 1)

	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: jar, Transport: transport, CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if !strings.HasPrefix(r.URL.String(), outer+"/") || strings.Contains(r.URL.RawQuery, url.QueryEscape(inner.Host)) {
			return fmt.Errorf("redirected to %s", r.URL)
		}
		return nil
	}}
	visit := func(method, to, form string) (*url.URL, string) {
		t.Helper()
		r, _ := http.NewRequestWithContext(t.Context(), method, to, strings.NewReader(form))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		response, err := browser.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		if strings.Contains(string(body), inner.Host) && !strings.HasSuffix(to, "/session") { // a session names its issuer
			t.Errorf("%s names the inner address: %s", to, body)
		}
		return response.Request.URL, string(body)
	}
	page, _ := visit("GET", outer+"/console/login", "")
	visit("POST", outer+page.Path, page.RawQuery+"&username=demo&password=demo")
	if _, session := visit("GET", outer+"/console/session", ""); !strings.Contains(session, os.Getenv("DMS_PROJECT_ID")) {
		t.Fatalf("not signed in: %s", session)
	}

	var signedOut struct {
		URL string `json:"logout_url"`
	}
	if _, body := visit("DELETE", outer+"/console/session", ""); json.Unmarshal([]byte(body), &signedOut) != nil || signedOut.URL != outer+"/console/logout" {
		t.Fatalf("sign-out: %s", body)
	}
	if _, form := visit("GET", signedOut.URL, ""); !strings.Contains(form, outer+"/idp/end_session") {
		t.Errorf("the sign-out form: %s", form)
	}
	if end, body := visit("POST", outer+"/idp/end_session", "client_id=dms-console&post_logout_redirect_uri="+outer+"/console/"); end.Path != "/console/" {
		t.Errorf("the sign-out ends at %s: %s", end, body)
	}

	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("DMS_ENDPOINT", "")
	if out := deviceLogin(t, "demo", exitOK, "login --endpoint "+outer); strings.Contains(out, inner.Host) {
		t.Errorf("dms login names the inner address: %s", out)
	}
	changeLogin(t, expire)
	succeeds(t, "", "queue list")
}

func TestCheckAsksWhetherTheNodeIsReady(t *testing.T) {
	status := make(chan int, 1)
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.Error(w, "about "+r.URL.Path, <-status) }))
	_, port, _ := net.SplitHostPort(admin.Listener.Addr().String())
	check := "check --ready --config " + writeTemp(t, "keys_folder: keys\nadmin: {listen: '0.0.0.0:"+port+"'}\n")
	status <- http.StatusOK
	succeeds(t, "ready", check)
	status <- http.StatusServiceUnavailable
	fails(t, "not ready: about /readyz", check)
	admin.Close()
	fails(t, "connection refused", check)
	fails(t, "no such file", "check --ready --config absent.yaml")
}

func TestSystemdRestartsOnlyWhatARestartCanFix(t *testing.T) {
	dir := t.TempDir()
	succeeds(t, "", "keys init --dir", dir+"/keys")
	used, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer used.Close()
	socket := &net.UnixAddr{Name: filepath.Join(dir, "s"), Net: "unixgram"}
	systemd, err := net.ListenUnixgram(socket.Net, socket)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", socket.Name)
	valid := fmt.Sprintf("keys_folder: %s/keys\ndisk: {limit: 1GiB, reserve: 16MiB, keep_free: 64MiB}\n", dir)
	for _, c := range []struct {
		config, reason string
		code           int
	}{
		{valid + "queus: {}\n", "queus", exitOperator},
		{"keys_folder: absent\n", "keys_folder", exitOperator},
		{valid + "data_folder: " + writeTemp(t, "") + "\n", "not a directory", exitOperator},
		{valid + fmt.Sprintf("admin: {listen: '%s'}\n", used.Addr()), "address already in use", exitFailure},
	} {
		expect(t, "", c.code, c.reason, "serve --config", writeTemp(t, c.config))
		status := make([]byte, 4096)
		_ = systemd.SetReadDeadline(time.Now().Add(time.Minute))
		if n, err := systemd.Read(status); err != nil || !strings.HasPrefix(string(status), "STATUS=") || !strings.Contains(string(status), c.reason) {
			t.Errorf("systemd got %q, %v; want the reason %q", status[:n], err, c.reason)
		}
	}
}
