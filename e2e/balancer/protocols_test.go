//go:build soak

package balancer

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dms/e2e"
	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/certtest"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go"
)

const (
	siteHost     = "127.79.9.1"
	siteProject  = "0000000000000000000000000000000a"
	otherProject = "0000000000000000000000000000000b"
	siteSecret   = "of-this-test-alone-0123456789"
	signInBody   = `{"auth":{"identity":{"methods":["application_credential"],"application_credential":{"id":"%s","secret":"` + siteSecret + `"}}}}`
)

// site is a service behind one of the example load balancers.
type site struct {
	*testing.T
	folder, build string
	transport     *http.Transport
	url           string // of the load balancer
}

// The examples run as published, with TLS. Only their addresses and file names are replaced.
func TestTheExamplesServeEveryProtocol(t *testing.T) {
	s := startSite(t)
	file := func(name string) string { return filepath.Join(s.folder, name) }
	haproxy := func(path string) []string { return []string{"/usr/sbin/haproxy", "-db", "-f", path} }
	nodes := func(network string) []string {
		return []string{network + "1", siteHost, network + "2", siteHost, network + "3", siteHost}
	}
	t.Run("haproxy.cfg", func(t *testing.T) {
		s := s.at(t)
		launch(t, "haproxy.cfg", "%s", append(nodes("10.0.0."), ":443", s.address(), "/etc/haproxy", s.folder), haproxy)
		s.checkProtocols()
	})
	t.Run("clusters.cfg", func(t *testing.T) {
		s := s.at(t)
		certtest.WriteFile(t, file("clusters.map"), []byte("127.0.0.1 east\n"))
		replace := append(nodes("10.1.0."), nodes("10.2.0.")...)
		launch(t, "clusters.cfg", "%s", append(replace, ":443", s.address(), "/etc/haproxy", s.folder, "/run/haproxy", s.folder), haproxy)
		s.checkProtocols()
		socket, err := net.Dial("unix", file("admin.sock"))
		s.check(err)
		defer socket.Close()
		_, err = fmt.Fprintf(socket, "set map %s 127.0.0.1 moving\n", file("clusters.map"))
		s.check(err)
		_, err = io.ReadAll(socket)
		s.check(err)
		s.checkUnavailable("")
		s.expect(503, `{"error":{"code":503`)(s.rest("").Do(t.Context(), "POST", "/v3/auth/tokens", fmt.Sprintf(signInBody, "K")))
	})
	t.Run("nginx.conf", func(t *testing.T) { // last, so that the restore exceeds client_max_body_size
		s, dir := s.at(t), t.TempDir()
		frame := "daemon off; master_process off; pid " + dir + "/pid; error_log stderr; events {} http { access_log off; client_body_temp_path " + dir + "; proxy_temp_path " + dir + "; %s }"
		launch(t, "nginx.conf", frame, append(nodes("10.0.0."), "listen 443", "listen "+s.address(), "/etc/nginx", s.folder),
			func(path string) []string { return []string{"/usr/sbin/nginx", "-c", path} })
		s.checkProtocols()
	})
}

func startSite(t *testing.T) site {
	s := site{T: t, folder: t.TempDir()}
	var err error
	s.build, err = e2e.Build(t.Context(), s.folder)
	s.check(err)
	s.dms("keys", "init", "--dir", "keys")
	file := func(name string) string { return filepath.Join(s.folder, name) }
	ca := certtest.NewAuthority(t)
	certtest.WriteFile(t, file("ca.pem"), ca.PEM())
	certtest.Write(t, ca.Issue(t, "balancer"), file("dms.pem"), file("dms.key"))
	s.check(os.Link(file("dms.key"), file("dms.pem.key"))) // where HAProxy looks for it
	s.transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool()}, ForceAttemptHTTP2: true}
	t.Cleanup(s.transport.CloseIdleConnections)

	s.check(os.WriteFile(file("secret"), []byte(siteSecret), 0o600))
	s.check(os.WriteFile(file("dms.yaml"), fmt.Appendf(nil, `
data_folder: data
keys_folder: keys
api: {listen: '%[1]s:8080', trusted_proxies: [127.0.0.0/8]}
admin: {listen: '%[1]s:9090'}
access_keys:
  - {id: K, secret_file: secret, project: %[2]s, roles: [manager]}
  - {id: OPERATOR, secret_file: secret, project: %[3]s, roles: [manager, operator]}
stop: {drain: 0s}
disk: {limit: 68719476736, keep_free: 67108864, reserve: 1048576}
`, siteHost, siteProject, otherProject), 0o600))
	p, err := e2e.Launch(exec.Command(s.build, "serve", "--config", file("dms.yaml")), nil)
	s.check(err)
	t.Cleanup(func() {
		if err := p.Stop(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	s.await("the service is ready", func() (e2e.Answer, error) {
		return e2e.NewClient("http://"+siteHost+":9090", "", nil).Do(t.Context(), "GET", "/readyz", "")
	})
	return s
}

// at returns the site for a subtest, with a free address for its load balancer.
func (s site) at(t *testing.T) site {
	s.T = t
	l, err := net.Listen("tcp", "127.0.0.1:0")
	s.check(err)
	s.url = "https://" + l.Addr().String()
	s.check(l.Close())
	return s
}

func (s site) address() string { return strings.TrimPrefix(s.url, "https://") }

func (s site) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s site) dms(args ...string) {
	s.Helper()
	cmd := exec.CommandContext(s.Context(), s.build, args...)
	cmd.Dir = s.folder
	if out, err := cmd.CombinedOutput(); err != nil {
		s.Fatalf("dms %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func (s site) await(what string, call func() (e2e.Answer, error)) (a e2e.Answer) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 2*time.Minute)
	defer cancel()
	waitUntil(ctx, s.T, what, func() bool {
		var err error
		a, err = call()
		return err == nil && a.Status/100 == 2
	})
	return a
}

// expect returns a function that checks the status of a response and a part of its body, and returns the body.
func (s site) expect(status int, part string) func(e2e.Answer, error) []byte {
	return func(a e2e.Answer, err error) []byte {
		s.Helper()
		if err != nil || a.Status != status || !strings.Contains(string(a.Body), part) {
			s.Fatalf("got %v, %v; want %d with %q", a, err, status, part)
		}
		return a.Body
	}
}

func (s site) rest(token string) *e2e.Client { return e2e.NewClient(s.url, token, s.transport) }

func (s site) signIn(key string) (token string) {
	return s.await("a sign-in", func() (e2e.Answer, error) {
		return s.rest("").Do(s.Context(), "POST", "/v3/auth/tokens", fmt.Sprintf(signInBody, key))
	}).Header.Get("X-Subject-Token")
}

func (s site) sqs() *sqs.Client {
	return sqs.New(sqs.Options{
		BaseEndpoint: &s.url, Region: "local-1", RetryMaxAttempts: 1, Credentials: credentials.NewStaticCredentialsProvider("K", siteSecret, ""),
		HTTPClient: &http.Client{CheckRedirect: testkit.NoRedirect, Transport: s.transport},
	})
}

// queryCalls are a request of the query protocol for each AWS service, and a part of its response.
var queryCalls = map[string][2]string{
	"sqs": {"Action=ListQueues&Version=2012-11-05", "<QueueUrl>https://"},
	"sns": {"Action=CreateTopic&Name=events&Version=2010-03-31", "<TopicArn>"},
	"sts": {"Action=GetCallerIdentity&Version=2011-06-15", "<Account>"},
}

func (s site) query(service string) (e2e.Answer, error) {
	form := queryCalls[service][0]
	req, err := http.NewRequestWithContext(s.Context(), "POST", s.url+"/", strings.NewReader(form))
	s.check(err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	sum := sha256.Sum256([]byte(form))
	key := aws.Credentials{AccessKeyID: "K", SecretAccessKey: siteSecret}
	s.check(v4.NewSigner().SignHTTP(s.Context(), key, req, hex.EncodeToString(sum[:]), service, "local-1", time.Now()))
	return s.rest("").Send(req)
}

func (s site) checkProtocols() {
	ctx, token, base := s.Context(), s.signIn("K"), "/v2/"+siteProject
	name := strings.NewReplacer("/", "-", ".", "-").Replace(s.Name())
	var queue, key struct{ ID, Secret string }
	s.check(json.Unmarshal(s.expect(201, "")(s.rest(token).Do(ctx, "POST", base+"/queues", `{"name":"`+name+`"}`)), &queue))
	s.check(json.Unmarshal(s.expect(201, "")(s.rest(token).Do(ctx, "POST", base+"/access-keys", `{"basic_auth":true,"roles":["producer"]}`)), &key))

	var lines strings.Builder
	for line := make([]byte, 50_000); lines.Len() < 7<<20; {
		rand.Read(line)
		fmt.Fprintf(&lines, "%x\n", line)
	}
	basic := "Basic " + base64.StdEncoding.EncodeToString([]byte(key.ID+":"+key.Secret))
	s.expect(201, "")(s.rest("").Do(ctx, "POST", base+"/queues/"+queue.ID+"/bulk/lines", lines.String(), "Authorization", basic, "Content-Type", "text/plain"))

	found, err := s.sqs().GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &name})
	s.check(err)
	if !strings.HasPrefix(*found.QueueUrl, s.url+"/") {
		s.Errorf("the queue's URL is %s, want one below %s", *found.QueueUrl, s.url)
	}
	for service, call := range queryCalls {
		s.expect(200, call[1])(s.query(service))
	}

	events, err := http.NewRequestWithContext(ctx, "GET", s.url+base+"/events", nil)
	s.check(err)
	events.Header.Set("X-Auth-Token", token)
	stream, err := s.transport.RoundTrip(events)
	s.check(err)
	if _, err = stream.Body.Read(make([]byte, 1)); stream.StatusCode != 200 || err != nil {
		s.Errorf("the event stream: %s, %v", stream.Status, err)
	}
	s.check(stream.Body.Close())

	backup, copyID := s.TempDir(), make([]byte, 16)
	rand.Read(copyID)
	s.dms("backup", "--url", s.url, "--keys", "keys", "--ca", "ca.pem", "--project", siteProject, "--to", backup)
	s.dms("restore", "--url", s.url, "--keys", "keys", "--ca", "ca.pem", "--from", backup, "--as", hex.EncodeToString(copyID))

	// One project's 503 must not take nodes out of service for the others.
	operator, project := s.rest(s.signIn("OPERATOR")), "/admin/v1/projects/"+siteProject
	s.expect(200, "")(operator.Do(ctx, "POST", project+"/freeze", ""))
	s.checkUnavailable(token)
	s.expect(200, "")(operator.Do(ctx, "GET", "/v2/"+otherProject+"/queues", ""))
	s.expect(200, "")(operator.Do(ctx, "POST", project+"/unfreeze", ""))
}

// checkUnavailable requires a 503 that each kind of client can parse.
func (s site) checkUnavailable(token string) {
	a, err := s.rest(token).Do(s.Context(), "GET", "/v2/"+siteProject+"/queues", "")
	if body := s.expect(503, `"error_code":"DMS.1025`)(a, err); !json.Valid(body) || a.Header.Get("Retry-After") == "" {
		s.Errorf("REST: %v, with the headers %v", a, a.Header)
	}
	_, err = s.sqs().ListQueues(s.Context(), &sqs.ListQueuesInput{})
	if parsed, ok := errors.AsType[smithy.APIError](err); !ok || parsed.ErrorCode() != "ServiceUnavailable" {
		s.Errorf("SQS: %v", err)
	}
	for _, service := range []string{"sqs", "sns"} {
		var parsed struct {
			Code string `xml:"Error>Code"`
		}
		if err := xml.Unmarshal(s.expect(503, "")(s.query(service)), &parsed); err != nil || parsed.Code != "ServiceUnavailable" {
			s.Errorf("%s, query protocol: code %q, %v", service, parsed.Code, err)
		}
	}
}
