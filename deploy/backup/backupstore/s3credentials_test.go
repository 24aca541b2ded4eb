package backupstore

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/certtest"
)

// retrieve runs the chain with the transport of loopback_test.go.
func retrieve() (key string, _ error) {
	transport, err := s3Transport()
	if err != nil {
		return "", err
	}
	chain, err := newCredentialChain(transport)
	if err != nil {
		return "", err
	}
	value, err := chain.Retrieve()
	return value.AccessKeyID, err
}

// newIssuer mocks STS and the credential services of containers and instances. It accepts the token "good".
func newIssuer(t *testing.T) *httptest.Server {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		expiry := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
		switch {
		case r.FormValue("WebIdentityToken") == "good":
			fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>
				<AccessKeyId>web</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>%s</Expiration>
				</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, expiry)
		case r.FormValue("WebIdentityToken") != "":
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, `<ErrorResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><Error><Code>InvalidIdentityToken</Code>
				<Message>wrong audience</Message></Error></ErrorResponse>`)
		case r.FormValue("Action") == "AssumeRole":
			fmt.Fprintf(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>role</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
				<SessionToken>t</SessionToken><Expiration>%s</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`, expiry)
		case r.URL.Path == "/container", r.Header.Get("Authorization") == "good":
			fmt.Fprintf(w, `{"AccessKeyId":"container","SecretAccessKey":"s","Expiration":%q}`, expiry)
		case r.URL.Path == "/empty":
			fmt.Fprint(w, "{}")
		default:
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	t.Cleanup(s.Close)
	return s
}

// setAWS replaces all AWS variables, and the home directory.
func setAWS(t *testing.T, variables ...string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
			_ = os.Unsetenv(name) // the SDK tells an empty variable from a missing one
		}
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ROLE_ARN", "arn:aws:iam::123456789012:role/backup")
	for _, name := range []string{"AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"} { // the SDK reads HOME only once
		t.Setenv(name, os.DevNull)
	}
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
}

func tempFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestEachCredentialSourceGivesAKeyOrItsError(t *testing.T) {
	issuer := newIssuer(t)
	good, bad := "AWS_WEB_IDENTITY_TOKEN_FILE="+tempFile(t, "good"), "AWS_WEB_IDENTITY_TOKEN_FILE="+tempFile(t, "bad")
	sts, container := "AWS_ENDPOINT_URL_STS="+issuer.URL, "AWS_CONTAINER_CREDENTIALS_FULL_URI="+issuer.URL
	profiles := "AWS_SHARED_CREDENTIALS_FILE=" + tempFile(t, "[one]\naws_access_key_id=file\naws_secret_access_key=s\n[bare]\nregion=x\n")
	role := "AWS_CONFIG_FILE=" + tempFile(t, "[profile admin]\nrole_arn=arn:aws:iam::123456789012:role/admin\nsource_profile=one\n")
	for _, c := range []struct {
		name      string
		variables []string
		key, err  string
	}{
		{name: "nothing"},
		{name: "no home directory", variables: []string{"HOME="}},
		{name: "no default profile", variables: []string{profiles}},
		{name: "variables come first", variables: []string{"AWS_ACCESS_KEY_ID=env", "AWS_SECRET_ACCESS_KEY=s", good, sts}, key: "env"},
		{name: "half a key", variables: []string{"AWS_ACCESS_KEY_ID=env"}, err: "must be set together"},
		{name: "profile", variables: []string{profiles, "AWS_PROFILE=one"}, key: "file"},
		{name: "missing profile", variables: []string{profiles, "AWS_PROFILE=two"}, err: "two"},
		{name: "profile without a key", variables: []string{profiles, "AWS_PROFILE=bare"}, err: "get AWS credentials"},
		{name: "names in upper case", variables: []string{"AWS_SHARED_CREDENTIALS_FILE=" + tempFile(t, "[default]\nAWS_ACCESS_KEY_ID=upper\nAWS_SECRET_ACCESS_KEY=s\n")}, key: "upper"},
		{name: "variables without a profile", variables: []string{"AWS_SHARED_CREDENTIALS_FILE=" + tempFile(t, "AWS_ACCESS_KEY_ID=x\nAWS_SECRET_ACCESS_KEY=s\n")}, err: "add [default]"},
		{name: "configuration file", variables: []string{"AWS_CONFIG_FILE=" + tempFile(t, "[default]\naws_access_key_id=config\naws_secret_access_key=s\n")}, key: "config"},
		{name: "role of a profile", variables: []string{profiles, role, "AWS_PROFILE=admin", "AWS_ENDPOINT_URL=" + issuer.URL}, key: "role"},
		{name: "profile without a key, and a role", variables: []string{profiles, "AWS_PROFILE=bare", good, sts}, key: "web"},
		{name: "broken default profile", variables: []string{"AWS_SHARED_CREDENTIALS_FILE=" + tempFile(t, "[default]\naws_access_key_id=x\n")}, err: "needs a value"},
		{name: "STS at the general endpoint", variables: []string{good, "AWS_ENDPOINT_URL=" + issuer.URL}, key: "web"},
		{name: "STS at its own endpoint", variables: []string{good, sts, "AWS_ENDPOINT_URL=http://127.0.0.1:0"}, key: "web"},
		{name: "rejected token", variables: []string{bad, sts}, err: "InvalidIdentityToken: wrong audience"},
		{name: "missing token", variables: []string{good + ".absent", sts}, err: "no such file"},
		{name: "container", variables: []string{container + "/container"}, key: "container"},
		{name: "container denied", variables: []string{container + "/denied"}, err: "403"},
		{name: "container without a key", variables: []string{container + "/empty"}, err: "no access key"},
		{name: "a named instance role is not optional", variables: []string{"AWS_EC2_METADATA_SERVICE_ENDPOINT=" + issuer.URL}, err: "EC2 IMDS"},
	} {
		t.Run(c.name, func(t *testing.T) {
			setAWS(t, c.variables...)
			key, err := retrieve()
			if key != c.key || (err != nil) != (c.err != "") || !strings.Contains(fmt.Sprint(err), c.err) {
				t.Errorf("got key %q and error %v, want %q and %q", key, err, c.key, c.err)
			}
		})
	}
}

func TestMissingCredentialsAreNotReportedAsMissingPermissions(t *testing.T) {
	var requests atomic.Int64
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<Error><Code>AccessDenied</Code></Error>")
	}))
	defer s3.Close()
	for _, c := range []struct {
		want      string
		requests  int64
		variables []string
	}{
		{"InvalidIdentityToken", 0, []string{"AWS_WEB_IDENTITY_TOKEN_FILE=" + tempFile(t, "bad"), "AWS_ENDPOINT_URL_STS=" + newIssuer(t).URL}},
		{"no AWS credentials were found", 1, nil},
	} {
		setAWS(t, append(c.variables, "AWS_ENDPOINT_URL="+s3.URL, "AWS_REGION=eu-west-0")...)
		store, err := Open("s3://backups/monday", "")
		if err != nil {
			t.Fatal(err)
		}
		_, err = store.Read(t.Context(), "backup.json", 0, MaxSize)
		if text := fmt.Sprint(err); !strings.Contains(text, c.want) || errors.Is(err, ErrDenied) {
			t.Errorf("got %q, want %q", text, c.want)
		}
		if n := requests.Swap(0); n != c.requests {
			t.Errorf("%s: S3 received %d requests, want %d", c.want, n, c.requests)
		}
	}
}

func TestCredentialFilesAsPeopleSaveThem(t *testing.T) {
	issuer, ca := newIssuer(t), string(certtest.NewAuthority(t).PEM())
	through := func(variable, other string) func(string) error {
		return func(path string) error {
			setAWS(t, variable+"="+path, other)
			_, err := retrieve()
			return err
		}
	}
	for _, input := range []struct {
		name, text string
		use        func(path string) error
	}{
		{"web identity", "good", through("AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ENDPOINT_URL_STS="+issuer.URL)},
		{"container token", "good", through("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_FULL_URI="+issuer.URL+"/pod")},
		{"CA of S3", ca, func(path string) error { _, err := s3Transport(path); return err }},
		{"CA of the service", ca, func(path string) error { _, _, err := AddCertificates(nil, path); return err }},
	} {
		intact, broken := testkit.SavedFiles(input.text)
		for name, file := range intact {
			if err := input.use(tempFile(t, file)); err != nil {
				t.Errorf("%s, %s: %v", input.name, name, err)
			}
		}
		for name, file := range broken {
			if input.use(tempFile(t, file)) == nil {
				t.Errorf("%s, %s: accepted", input.name, name)
			}
		}
	}

	const start = "[default]\naws_access_key_id=file\n"
	saved, _ := testkit.SavedFiles(start + "aws_secret_access_key=canary")
	for file, want := range map[string]string{
		saved["BOM"]: "save it as UTF-8", saved["UTF-16LE"]: "save it as UTF-8", saved["UTF-16BE"]: "save it as UTF-8",
		start + "aws_secret_access_key=${SECRET}": "template variable", start + "aws_secret_access_key=\ncanary": "needs a value",
	} {
		if got := fmt.Sprint(through("AWS_SHARED_CREDENTIALS_FILE", "AWS_PROFILE=")(tempFile(t, file))); !strings.Contains(got, want) || strings.Contains(got, "canary") {
			t.Errorf("%q: got %s, want %s", file, got, want)
		}
	}
}

func TestAWebIdentityTokenFollowsNoRedirect(t *testing.T) {
	s := testkit.Redirector(t)
	setAWS(t, "AWS_WEB_IDENTITY_TOKEN_FILE="+tempFile(t, "good"), "AWS_ENDPOINT_URL_STS="+s.URL)
	if _, err := retrieve(); err == nil {
		t.Error("a redirect has yielded credentials")
	}
}
