//go:build compat

package clients

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dms/e2e"
	"dms/e2e/cluster"
	"dms/e2e/thirdparty"
	"dms/facade/service/sqsqueue"
	"dms/tenancy/auth/oidc/oidctest"
	"dms/tenancy/base/testkit"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

var (
	binary   string
	clusters atomic.Int32 // each has its own addresses
)

func TestMain(m *testing.M) {
	folder, err := os.MkdirTemp("", "dms-clients-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(folder)
	if binary, err = e2e.Build(context.Background(), folder, "-ldflags=-s -w"); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

// service is a cluster with two projects. Clients work in the first, and the second is its partner.
type service struct {
	*cluster.Cluster
	endpoint string
	env      []string // of clients; a later value replaces an earlier one
	sqs      *sqs.Client
}

// settings are sections of the nodes' configuration.
type settings = map[string]any

func startService(t testing.TB, more settings) *service {
	t.Helper()
	network := fmt.Sprintf("127.%d.%d", 128+os.Getpid()%100, clusters.Add(1)) // apart from a concurrent run
	var logs testkit.Buffer
	c, err := cluster.Start(t.Context(), cluster.Options{
		Binary: binary, Network: network, Projects: 2, Operator: true, Queues: 100, Stored: 1 << 30, Settings: more,
		Launch: func(_ int, cmd *exec.Cmd) (*e2e.Process, error) { return e2e.Launch(cmd, &logs) },
	})
	check(t, err)
	t.Cleanup(func() {
		check(t, c.Close())
		if t.Failed() {
			t.Logf("the nodes' log:\n%s", &logs)
		}
	})
	address, err := c.Balance(t.Context())
	check(t, err)
	s, own := &service{Cluster: c, endpoint: "http://" + address}, c.Projects[0]
	_, s.env = thirdparty.Env(t)
	for _, name := range []string{"DMS_ENDPOINT", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_SQS", "AWS_ENDPOINT_URL_SNS", "AWS_ENDPOINT_URL_STS"} {
		s.env = append(s.env, name+"="+s.endpoint)
	}
	s.env = append(s.env, "AWS_ACCESS_KEY_ID="+own.Key, "AWS_SECRET_ACCESS_KEY="+c.Secret, "DMS_PROJECT_ID="+own.ID, "DMS_TOKEN="+own.Token,
		"PARTNER_ACCESS_KEY="+c.Projects[1].Key, "PARTNER_SECRET_KEY="+c.Secret)
	s.sqs = sqs.New(sqs.Options{
		Region: "local-1", BaseEndpoint: aws.String(s.endpoint), RetryMaxAttempts: 10,
		Credentials: credentials.NewStaticCredentialsProvider(own.Key, c.Secret, ""),
	})
	return s
}

// startWithWebIdentity starts a service whose clients have a token file instead of an access key. Their credentials last ten seconds.
func startWithWebIdentity(t testing.TB) *service {
	idp := oidctest.Start(t)
	s := startService(t, settings{
		"identity_providers": []settings{{"id": "idp", "issuer": idp.URL, "audience": []string{oidctest.Audience}}},
		"tenants":            settings{"temporary_credentials_life": "10s"},
	})
	project, token := s.Projects[0].ID, filepath.Join(t.TempDir(), "token")
	check(t, os.WriteFile(token, []byte(idp.Access(t, oidctest.M{
		"iat": nil, "nbf": nil, "exp": time.Now().Add(time.Hour).Unix(), "dms_projects": []oidctest.M{{"id": project, "roles": []string{"manager"}}},
	})+"\n"), 0o600))
	s.env = append(slices.DeleteFunc(s.env, func(v string) bool { return strings.Contains(v, "_KEY") }),
		"AWS_WEB_IDENTITY_TOKEN_FILE="+token, "AWS_ROLE_ARN=arn:aws:iam::"+sqsqueue.Account(project)+":role/manager")
	return s
}

// command prepares a client. It is killed with its children after 20 minutes, or when the test ends.
func (s *service) command(t testing.TB, program []string, env ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, program[0], program[1:]...)
	cmd.Dir, cmd.Env = t.TempDir(), append(append(cmd.Env, s.env...), env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// run returns the output of a client that must succeed.
func (s *service) run(t testing.TB, program []string, env ...string) string {
	t.Helper()
	out, err := s.command(t, program, env...).CombinedOutput()
	t.Logf("%s", out)
	check(t, err)
	return string(out)
}

// apply creates the objects of a definitions file.
func (s *service) apply(t testing.TB, definitions string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "definitions.yaml")
	check(t, os.WriteFile(file, []byte(definitions), 0o600))
	s.run(t, []string{binary, "apply", file})
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
