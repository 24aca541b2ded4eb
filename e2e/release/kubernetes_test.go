//go:build soak

package release

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/certtest"
	"dms/tenancy/base/testkit/porttest"
)

// controlPlane is etcd, kube-apiserver and kube-controller-manager on loopback. It has no kubelet, so tests set the status of pods.
type controlPlane struct {
	bin, dir, address string
	ca                []byte
	token             string
	client            *http.Client
}

func startControlPlane(t *testing.T) *controlPlane {
	t.Helper()
	ca, addresses := certtest.NewAuthority(t), porttest.Addresses(t, 3)
	k := &controlPlane{bin: filepath.Join(cmp.Or(os.Getenv("KUBERNETES_PREFIX"), "/opt/dms-kubernetes"), "bin"), dir: t.TempDir(), address: addresses[0], ca: ca.PEM()}
	if _, err := os.Stat(filepath.Join(k.bin, "kube-apiserver")); err != nil {
		t.Fatalf(`%v; run ".ci/packages kubernetes"`, err)
	}
	file := func(name string) string { return filepath.Join(k.dir, name) }
	k.token = rand.Text()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(k.ca)
	k.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}}}
	t.Cleanup(k.client.CloseIdleConnections)
	certtest.Write(t, ca.Issue(t, "localhost"), file("api.crt"), file("api.key"))
	certtest.WriteFile(t, file("ca.crt"), k.ca)
	certtest.WriteFile(t, file("tokens"), []byte(k.token+",admin,admin,system:masters\n"))
	certtest.WriteFile(t, file("config"), fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "Config", "current-context": "test",
		"clusters": [{"name": "test", "cluster": {"server": "https://%s", "certificate-authority": %q}}],
		"users": [{"name": "test", "user": {"token": %q}}],
		"contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}`, k.address, file("ca.crt"), k.token))
	host, port, _ := net.SplitHostPort(k.address)
	etcd, peers := "http://"+addresses[1], "http://"+addresses[2]
	k.daemon(t, "etcd", "--data-dir", file("etcd"), "--unsafe-no-fsync", "--listen-client-urls", etcd, "--advertise-client-urls", etcd,
		"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", "default="+peers)
	k.daemon(t, "kube-apiserver", "--etcd-servers", etcd, "--bind-address", host, "--secure-port", port, "--advertise-address", host,
		"--endpoint-reconciler-type", "none", "--service-cluster-ip-range", "10.2.0.0/24", "--authorization-mode", "RBAC",
		"--tls-cert-file", file("api.crt"), "--tls-private-key-file", file("api.key"), "--token-auth-file", file("tokens"),
		"--service-account-issuer", "https://"+k.address, "--service-account-key-file", file("api.crt"), "--service-account-signing-key-file", file("api.key"))
	testkit.Eventually(t, func() (string, bool) {
		out, err := k.try(t.Context(), "kubectl", "get", "--raw", "/readyz")
		return out, err == nil
	})
	k.daemon(t, "kube-controller-manager", "--kubeconfig", file("config"), "--leader-elect=false", "--secure-port=0",
		"--controllers", "statefulset,deployment,replicaset,job,disruption,resourcequota,serviceaccount,garbagecollector")
	return k
}

func (k *controlPlane) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(k.bin, program), args...)
	cmd.Env = []string{"HOME=" + k.dir, "KUBECONFIG=" + filepath.Join(k.dir, "config")}
	return cmd
}

func (k *controlPlane) daemon(t *testing.T, program string, args ...string) {
	t.Helper()
	var log testkit.Buffer
	cmd := k.command(t.Context(), program, args...)
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if _ = cmd.Wait(); cmd.ProcessState.Exited() { // rather than killed at the end of the test
			t.Errorf("%s has exited:\n%s", program, log.String())
		}
	})
}

func (k *controlPlane) try(ctx context.Context, program string, args ...string) (string, error) {
	out, err := k.command(ctx, program, args...).CombinedOutput()
	return string(out), err
}

func (k *controlPlane) must(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := k.try(t.Context(), program, args...)
	if err != nil || strings.Contains(out, "Warning") {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return out
}

type kubePod struct {
	Metadata struct {
		Name, UID string
		Labels    map[string]string
	}
	Spec struct {
		ServiceAccountName string
		Containers         []struct {
			Image string
			Args  []string
		}
	}
}

// request calls the API server directly, because starting kubectl for each poll would occupy a core. A body is a JSON merge patch.
func (k *controlPlane) request(ctx context.Context, method, path, body string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, method, "https://"+k.address+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", "Bearer "+k.token)
	r.Header.Set("Content-Type", "application/merge-patch+json")
	response, err := k.client.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s %s: %s", method, path, response.Status)
	}
	return io.ReadAll(response.Body)
}

func (k *controlPlane) pods(ctx context.Context, namespace string) ([]kubePod, error) {
	var list struct{ Items []kubePod }
	out, err := k.request(ctx, http.MethodGet, "/api/v1/namespaces/"+namespace+"/pods", "")
	if err == nil {
		err = json.Unmarshal(out, &list)
	}
	return list.Items, err
}

// setStatus ignores errors, because the pod may have been deleted. A lost update makes the test time out.
func (k *controlPlane) setStatus(ctx context.Context, namespace string, p kubePod, status string) {
	patch := fmt.Sprintf(`{"metadata": {"uid": %q}, "status": %s}`, p.Metadata.UID, status)
	_, _ = k.request(ctx, http.MethodPatch, "/api/v1/namespaces/"+namespace+"/pods/"+p.Metadata.Name+"/status", patch)
}

// runPod runs a pod's command with the binary, as the pod's service account.
func (k *controlPlane) runPod(ctx context.Context, namespace string, p kubePod, binary string) (string, error) {
	token, err := k.command(ctx, "kubectl", "-n", namespace, "create", "token", p.Spec.ServiceAccountName).Output()
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(k.dir, "credentials")
	if err != nil {
		return "", err
	}
	for name, content := range map[string][]byte{"token": token, "ca.crt": k.ca, "namespace": []byte(namespace)} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			return "", err
		}
	}
	host, port, _ := net.SplitHostPort(k.address)
	cmd := exec.CommandContext(ctx, binary, append(p.Spec.Containers[0].Args, "--credentials", dir)...)
	cmd.Env = []string{"KUBERNETES_SERVICE_HOST=" + host, "KUBERNETES_SERVICE_PORT=" + port}
	out, err := cmd.CombinedOutput()
	return string(out), err
}
