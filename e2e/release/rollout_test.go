//go:build soak

package release

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/e2e"
	"dms/tenancy/base/testkit"
)

// chartWithoutHooks is the commit of release 0.7.0.
const chartWithoutHooks = "9efd8698"

// fakeKubelet runs the pods of jobs as processes, and reports the nodes' pods as ready unless they are broken or have no quorum.
type fakeKubelet struct {
	*controlPlane
	t                 *testing.T
	namespace, binary string

	mu       sync.Mutex
	broken   map[string]bool    // by "pod image", or by image
	nodes    map[string]kubePod // by name
	ready    map[string]bool    // by UID
	replaced []string           // the names of the pods, in order
}

func startKubelet(t *testing.T, k *controlPlane, namespace, binary string) *fakeKubelet {
	f := &fakeKubelet{controlPlane: k, t: t, namespace: namespace, binary: binary, broken: map[string]bool{}, nodes: map[string]kubePod{}, ready: map[string]bool{}}
	k.must(t, "kubectl", "create", "namespace", namespace)
	k.must(t, "kubectl", "label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted", "pod-security.kubernetes.io/warn=restricted")
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		jobs := make(map[string]context.CancelFunc) // by UID
		for ctx := t.Context(); ctx.Err() == nil; time.Sleep(300 * time.Millisecond) {
			pods, err := k.pods(ctx, namespace)
			if err != nil {
				continue
			}
			for uid, stop := range jobs {
				if !slices.ContainsFunc(pods, func(p kubePod) bool { return p.Metadata.UID == uid }) {
					stop()
				}
			}
			for _, p := range pods {
				if p.Metadata.Labels["job-name"] == "" {
					f.syncNode(ctx, p)
				} else if jobs[p.Metadata.UID] == nil {
					job, stop := context.WithCancel(ctx)
					jobs[p.Metadata.UID] = stop
					running.Go(func() { f.runJob(job, p) })
				}
			}
		}
	})
	return f
}

func (f *fakeKubelet) runJob(ctx context.Context, p kubePod) {
	out, err := f.runPod(ctx, f.namespace, p, f.binary)
	f.t.Logf("%s: %v\n%s", p.Metadata.Name, err, out)
	phase := "Succeeded"
	if err != nil {
		phase = "Failed"
	}
	f.setStatus(ctx, f.namespace, p, `{"phase": "`+phase+`"}`)
}

// syncNode fails the test if a ready pod was replaced while another was not ready.
func (f *fakeKubelet) syncNode(ctx context.Context, p kubePod) {
	f.mu.Lock()
	defer f.mu.Unlock()
	name := p.Metadata.Name
	if old, ok := f.nodes[name]; ok && old.Metadata.UID != p.Metadata.UID {
		f.replaced = append(f.replaced, name)
		for _, other := range f.nodes {
			if f.ready[old.Metadata.UID] && !f.ready[other.Metadata.UID] {
				f.t.Errorf("the quorum is lost: %s was replaced while %s was not ready", name, other.Metadata.Name)
			}
		}
	}
	f.nodes[name] = p
	working := 0
	for _, other := range f.nodes {
		if f.works(other) {
			working++
		}
	}
	ready := f.works(p) && working >= 2
	if was, reported := f.ready[p.Metadata.UID]; reported && was == ready {
		return
	}
	f.ready[p.Metadata.UID] = ready
	// The time is set back, so that the pod soon passes minReadySeconds.
	f.setStatus(ctx, f.namespace, p, fmt.Sprintf(`{"phase": "Running", "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}],
		"containerStatuses": [{"name": "dms", "state": {"running": {}}}]}`,
		map[bool]string{true: "True", false: "False"}[ready], time.Now().Add(-15*time.Second).UTC().Format(time.RFC3339)))
}

func (f *fakeKubelet) works(p kubePod) bool {
	image := p.Spec.Containers[0].Image
	return !f.broken[image] && !f.broken[p.Metadata.Name+" "+image]
}

func (f *fakeKubelet) setBroken(what string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.broken[what] = true
}

// await waits until each node has the image's tag and readiness in want.
func (f *fakeKubelet) await(want string) {
	f.t.Helper()
	testkit.Eventually(f.t, func() (string, bool) {
		f.mu.Lock()
		defer f.mu.Unlock()
		var states []string
		for i := range len(f.nodes) {
			if p, ok := f.nodes[fmt.Sprint("dms-", i)]; ok {
				states = append(states, strings.TrimPrefix(p.Spec.Containers[0].Image, "dms:")+map[bool]string{false: "-down"}[f.ready[p.Metadata.UID]])
			}
		}
		got := strings.Join(states, " ")
		return fmt.Sprintf("the pods are %q, want %q", got, want), got == want
	})
}

// expectReplaced checks the pods that were replaced since the last call.
func (f *fakeKubelet) expectReplaced(want ...string) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Equal(f.replaced, want) {
		f.t.Fatalf("replaced %q, want %q", f.replaced, want)
	}
	f.replaced = nil
}

func (f *fakeKubelet) run(program string, args ...string) string {
	f.t.Helper()
	return f.must(f.t, program, append([]string{"-n", f.namespace}, args...)...)
}

func (f *fakeKubelet) install(chart string) {
	f.t.Helper()
	f.run("helm", "install", "dms", chart, "--set", "image.tag=v1")
	f.run("kubectl", "rollout", "status", "statefulset/dms", "--timeout=2m")
}

func (f *fakeKubelet) upgrade(values string, flags ...string) (string, error) {
	return f.try(f.t.Context(), "helm", append([]string{"-n", f.namespace, "upgrade", "dms", chartDir, "--timeout=2m", "--set", values}, flags...)...)
}

func (f *fakeKubelet) mustUpgrade(values string, flags ...string) {
	f.t.Helper()
	if out, err := f.upgrade(values, flags...); err != nil || strings.Contains(out, "Warning") {
		f.t.Fatalf("helm upgrade: %v\n%s", err, out)
	}
	f.run("kubectl", "rollout", "status", "statefulset/dms", "--timeout=2m")
}

func TestHelmUpgradeKeepsTheQuorum(t *testing.T) {
	binary, err := e2e.Build(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	k := startControlPlane(t)

	t.Run("a broken pod of 0.7.0 is repaired first", func(t *testing.T) {
		t.Parallel()
		old := filepath.Join(t.TempDir(), "dms.tgz")
		if out, err := exec.Command("git", "-C", "../..", "archive", "--prefix=dms/", "-o", old, chartWithoutHooks+":deploy/package/chart").CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		f := startKubelet(t, k, "repair", binary)
		f.install(old)
		f.setBroken("dms-0 dms:v1")
		f.await("v1-down v1 v1")
		f.mustUpgrade("image.tag=v2", "--wait")
		f.expectReplaced("dms-0", "dms-2", "dms-1")

		f.mustUpgrade("image.tag=v2,podMonitor.cluster=unused")
		f.expectReplaced()
		f.mustUpgrade("image.tag=v2,replicas=4")
		f.expectReplaced("dms-2", "dms-1", "dms-0")
		f.run("kubectl", "rollout", "restart", "statefulset/dms")
		f.run("kubectl", "rollout", "status", "statefulset/dms", "--timeout=2m")
		f.expectReplaced("dms-3", "dms-2", "dms-1", "dms-0")
	})

	t.Run("a pod that stays broken stops the upgrade", func(t *testing.T) {
		t.Parallel()
		f := startKubelet(t, k, "stuck", binary)
		f.install(chartDir)
		f.setBroken("dms-1 dms:v1")
		f.setBroken("dms-1 dms:v2")
		f.await("v1 v1-down v1")
		if out, err := f.upgrade("image.tag=v2", "--timeout=30s"); err == nil {
			t.Fatalf("the upgrade succeeded:\n%s", out)
		}
		f.await("v1 v2-down v1")
		f.mustUpgrade("image.tag=v3")
		f.expectReplaced("dms-1", "dms-1", "dms-2", "dms-0")
	})

	t.Run("a pod fails during the upgrade, and again before a rollback", func(t *testing.T) {
		t.Parallel()
		f := startKubelet(t, k, "midway", binary)
		f.install(chartDir)
		var upgrading sync.WaitGroup
		upgrading.Go(func() {
			if out, err := f.upgrade("image.tag=v2"); err != nil {
				t.Errorf("helm upgrade: %v\n%s", err, out)
			}
		})
		t.Cleanup(upgrading.Wait)
		f.await("v1 v1 v2")
		f.setBroken("dms-0 dms:v1")
		upgrading.Wait()
		f.expectReplaced("dms-2", "dms-0", "dms-1")

		f.mustUpgrade("image.tag=v3")
		f.expectReplaced("dms-2", "dms-1", "dms-0")
		f.setBroken("dms-0 dms:v3")
		f.await("v3-down v3 v3")
		f.run("helm", "rollback", "dms", "--timeout=2m")
		f.expectReplaced("dms-0", "dms-2", "dms-1")
	})

	t.Run("all pods are broken", func(t *testing.T) {
		t.Parallel()
		f := startKubelet(t, k, "down", binary)
		f.install(chartDir)
		f.setBroken("dms:v1")
		f.await("v1-down v1-down v1-down")
		f.mustUpgrade("image.tag=v2")
		f.await("v2 v2 v2")
	})
}
