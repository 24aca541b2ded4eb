//go:build soak

package release

import (
	"context"
	"fmt"
	"os"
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

// previousRelease is the commit of release 0.8.0, whose chart leaves the update strategy to two hooks.
const previousRelease = "a3413859f1855e3837b15a9e2642ce3071b97dab"

// programs are the binaries behind the images. A tag that starts with "old" is the previous release.
type programs struct{ current, previous string }

func (p programs) of(image string) string {
	if strings.HasPrefix(image, "dms:old") {
		return p.previous
	}
	return p.current
}

// fakeKubelet runs the updater and the jobs as processes, and reports the nodes' pods as ready unless they are broken or have no quorum.
type fakeKubelet struct {
	*controlPlane
	t         *testing.T
	namespace string
	programs  programs

	mu       sync.Mutex
	broken   map[string]bool    // by "pod image", or by image
	nodes    map[string]kubePod // by name
	ready    map[string]bool    // by UID
	replaced []string           // the names of the pods, in order
}

func startKubelet(t *testing.T, k *controlPlane, namespace string, programs programs) *fakeKubelet {
	f := &fakeKubelet{controlPlane: k, t: t, namespace: namespace, programs: programs, broken: map[string]bool{}, nodes: map[string]kubePod{}, ready: map[string]bool{}}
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
				if p.Metadata.Labels["app.kubernetes.io/name"] == "dms" {
					f.syncNode(ctx, p)
				} else if jobs[p.Metadata.UID] == nil {
					job, stop := context.WithCancel(ctx)
					jobs[p.Metadata.UID] = stop
					running.Go(func() { f.runProgram(job, p) })
				}
			}
		}
	})
	return f
}

func (f *fakeKubelet) runProgram(ctx context.Context, p kubePod) {
	f.setStatus(ctx, f.namespace, p, `{"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}`)
	out, err := f.runPod(ctx, f.namespace, p, f.programs.of(p.Spec.Containers[0].Image))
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

func (f *fakeKubelet) repair(what string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.broken, what)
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

// install returns once the nodes have been ready for minReadySeconds.
func (f *fakeKubelet) install(chart, values string) {
	f.t.Helper()
	f.run("helm", "install", "dms", chart, "--set", values)
	f.run("kubectl", "wait", "statefulset/dms", "--for=jsonpath={.status.availableReplicas}=3", "--timeout=2m")
}

func (f *fakeKubelet) upgrade(chart, values string, flags ...string) (string, error) {
	return f.try(f.t.Context(), "helm", append([]string{"-n", f.namespace, "upgrade", "dms", chart, "--timeout=3m", "--set", values}, flags...)...)
}

func (f *fakeKubelet) mustUpgrade(values string, flags ...string) {
	f.t.Helper()
	if out, err := f.upgrade(chartDir, values, flags...); err != nil || strings.Contains(out, "Warning") {
		f.t.Fatalf("helm upgrade: %v\n%s", err, out)
	}
}

func (f *fakeKubelet) failToUpgrade(chart, values string, flags ...string) {
	f.t.Helper()
	if out, err := f.upgrade(chart, values, append(flags, "--timeout=25s")...); err == nil {
		f.t.Fatalf("the upgrade succeeded:\n%s", out)
	}
}

// apply does what Argo CD does before its PostSync hooks.
func (f *fakeKubelet) apply(chart, values string) {
	f.t.Helper()
	file := filepath.Join(f.t.TempDir(), "manifests.yaml")
	if err := os.WriteFile(file, []byte(f.run("helm", "template", "dms", chart, "--no-hooks", "--set", values)), 0o600); err != nil {
		f.t.Fatal(err)
	}
	f.run("kubectl", "apply", "-f", file)
}

// awaitReplaced is expectReplaced for a rollout that no command waits for.
func (f *fakeKubelet) awaitReplaced(want ...string) {
	f.t.Helper()
	testkit.WaitWithin(f.t, 3*time.Minute, func() (string, bool) {
		f.mu.Lock()
		defer f.mu.Unlock()
		return fmt.Sprintf("replaced %q, want %q", f.replaced, want), len(f.replaced) >= len(want)
	})
	f.expectReplaced(want...)
}

func TestHelmUpgradeKeepsTheQuorum(t *testing.T) {
	var binaries programs
	var err error
	if binaries.current, err = e2e.Build(t.Context(), t.TempDir()); err != nil {
		t.Fatal(err)
	}
	if binaries.previous, err = e2e.BuildRelease(t.Context(), previousRelease); err != nil {
		t.Fatal(err)
	}
	previousChart := filepath.Join(t.TempDir(), "dms.tgz")
	archive := exec.Command("git", "-C", "../..", "archive", "--prefix=dms/", "-o", previousChart, previousRelease+":deploy/package/chart")
	if out, err := archive.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	k := startControlPlane(t)

	t.Run("a broken pod of the previous release is repaired first", func(t *testing.T) {
		t.Parallel()
		f := startKubelet(t, k, "repair", binaries)
		f.install(previousChart, "image.tag=old")
		f.setBroken("dms-0 dms:old")
		f.await("old-down old old")
		f.mustUpgrade("image.tag=v2", "--wait")
		f.expectReplaced("dms-0", "dms-2", "dms-1")

		f.mustUpgrade("image.tag=v2,podMonitor.cluster=unused")
		f.expectReplaced()
		f.setBroken("dms-0 dms:v2")
		f.await("v2-down v2 v2")
		f.repair("dms-0 dms:old")
		f.run("helm", "rollback", "dms", "1", "--timeout=3m")
		f.expectReplaced("dms-0", "dms-2", "dms-1")
	})

	t.Run("the job of a stuck upgrade of the previous release cannot interfere", func(t *testing.T) {
		t.Parallel()
		f := startKubelet(t, k, "late", binaries)
		f.install(previousChart, "image.tag=old1")
		for _, tag := range []string{"old1", "old2", "v3"} {
			f.setBroken("dms-0 dms:" + tag)
		}
		f.await("old1-down old1 old1")
		f.failToUpgrade(previousChart, "image.tag=old2")
		f.await("old2-down old1 old1")
		f.failToUpgrade(chartDir, "image.tag=v3")
		f.await("v3-down old1 old1")
		f.mustUpgrade("image.tag=v4")
		f.expectReplaced("dms-0", "dms-0", "dms-0", "dms-2", "dms-1")
		if roles := f.run("kubectl", "get", "roles", "-o", "name"); strings.Contains(roles, "dms-rollout") {
			t.Errorf("the permissions of the former jobs remain:\n%s", roles)
		}
	})

	t.Run("a pod that stays broken stops every upgrade", func(t *testing.T) {
		t.Parallel()
		f := startKubelet(t, k, "stuck", binaries)
		f.install(chartDir, "image.tag=v1")
		for _, tag := range []string{"v1", "v2", "v3"} {
			f.setBroken("dms-0 dms:" + tag)
		}
		f.await("v1-down v1 v1")
		f.failToUpgrade(chartDir, "image.tag=v2")
		f.await("v2-down v1 v1")
		f.failToUpgrade(chartDir, "image.tag=v3", "--force-replace", "--server-side=false")
		f.await("v3-down v1 v1")
		f.mustUpgrade("image.tag=v4")
		f.expectReplaced("dms-0", "dms-0", "dms-0", "dms-2", "dms-1")
	})

	t.Run("a restart works after a failed apply, and so does scaling", func(t *testing.T) {
		t.Parallel()
		f := startKubelet(t, k, "restart", binaries)
		f.install(chartDir, "image.tag=v1")
		f.failToUpgrade(chartDir, "image.tag=v1,storage.size=60Gi")
		f.run("kubectl", "rollout", "restart", "statefulset/dms")
		f.awaitReplaced("dms-2", "dms-1", "dms-0")
		f.mustUpgrade("image.tag=v1,replicas=4")
		f.expectReplaced("dms-2", "dms-1", "dms-0")
	})

	t.Run("no pod is replaced while a quota forbids the updater", func(t *testing.T) {
		t.Parallel()
		const limited = "resources.limits.cpu=1,"
		f := startKubelet(t, k, "quota", binaries)
		f.run("kubectl", "create", "quota", "cpu", "--hard=limits.cpu=10")
		f.run("kubectl", "wait", "quota/cpu", "--for=jsonpath={.status.used}")
		f.install(chartDir, limited+"image.tag=v1")
		f.run("kubectl", "scale", "deployment/dms-updater", "--replicas=0") // so that the quota applies before the upgrade does
		f.run("kubectl", "wait", "pod", "-l", "app.kubernetes.io/name=dms-updater", "--for=delete")
		f.failToUpgrade(chartDir, limited+"image.tag=v2,updater.resources.limits.cpu=20", "--force-conflicts")
		f.expectReplaced()
		f.mustUpgrade(limited + "image.tag=v2")
		f.expectReplaced("dms-2", "dms-1", "dms-0")
	})

	t.Run("an upgrade needs no hook", func(t *testing.T) {
		t.Parallel()
		f := startKubelet(t, k, "gitops", binaries)
		f.apply(previousChart, "image.tag=old")
		f.await("old old old")
		f.setBroken("dms-0 dms:old")
		f.await("old-down old old")
		f.apply(chartDir, "image.tag=v2")
		f.awaitReplaced("dms-0", "dms-2", "dms-1")
	})

	t.Run("a pod fails during the upgrade, and again before a rollback", func(t *testing.T) {
		t.Parallel()
		f := startKubelet(t, k, "midway", binaries)
		f.install(chartDir, "image.tag=v1")
		var upgrading sync.WaitGroup
		upgrading.Go(func() {
			if out, err := f.upgrade(chartDir, "image.tag=v2"); err != nil {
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
		f.run("helm", "rollback", "dms", "--timeout=3m")
		f.expectReplaced("dms-0", "dms-2", "dms-1")
	})

	t.Run("all pods are broken", func(t *testing.T) {
		t.Parallel()
		f := startKubelet(t, k, "down", binaries)
		f.install(chartDir, "image.tag=v1")
		f.setBroken("dms:v1")
		f.await("v1-down v1-down v1-down")
		f.mustUpgrade("image.tag=v2")
		f.await("v2 v2 v2")
	})
}
