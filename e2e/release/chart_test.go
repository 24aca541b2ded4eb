//go:build soak

package release

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const (
	chartDir = "../../deploy/package/chart"
	// helmModule is compiled if Helm is not installed. Debian has no package of it.
	helmModule = "helm.sh/helm/v3/cmd/helm@v3.22.2"

	nodePod    = "StatefulSet queues|spec|template|spec|"
	backupPod  = "CronJob queues-backup|spec|jobTemplate|spec|template|"
	followPod  = "Deployment queues-follow|spec|template|spec|"
	nodeConfig = "ConfigMap queues|data|dms.yaml"
)

func helm(t *testing.T, args ...string) string {
	t.Helper()
	if path, err := exec.LookPath("helm"); err == nil {
		return run(t, path, args...)
	}
	return run(t, "go", append([]string{"run", helmModule}, args...)...)
}

// manifests are rendered resources by "kind name".
type manifests map[string]any

func render(t *testing.T, values ...string) manifests {
	t.Helper()
	return renderRelease(t, "queues", values...)
}

func renderRelease(t *testing.T, release string, values ...string) manifests {
	t.Helper()
	set := "--set=" + strings.Join(values, ",")
	helm(t, "lint", "--strict", chartDir, set)
	text := helm(t, "template", release, chartDir, "--namespace", "shop", set)
	all := make(manifests)
	for d := yaml.NewDecoder(strings.NewReader(text)); ; {
		var one map[string]any
		if err := d.Decode(&one); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		all[fmt.Sprintf("%s %s", one["kind"], manifests(one).at("metadata|name"))] = one
	}
}

// at returns the value at a path of keys and indexes, as text.
func (m manifests) at(path string) string {
	var v any = map[string]any(m)
	for step := range strings.SplitSeq(path, "|") {
		list, _ := v.([]any)
		object, _ := v.(map[string]any)
		v = object[step]
		if i, err := strconv.Atoi(step); err == nil && i < len(list) {
			v = list[i]
		}
	}
	return fmt.Sprint(v)
}

// expect checks that the value at each path contains a text.
func (m manifests) expect(t *testing.T, want map[string]string) {
	t.Helper()
	for path, text := range want {
		if got := m.at(path); !strings.Contains(got, text) {
			t.Errorf("%s is %s, want %s", path, got, text)
		}
	}
}

func checkDefaultChart(t *testing.T, binary string) {
	m := render(t)
	m.expect(t, map[string]string{
		"Service queues|spec|ports|0|port":               "80",
		"Service queues-nodes|spec|clusterIP":            "None",
		"PodDisruptionBudget queues|spec|maxUnavailable": "1",
		"StatefulSet queues|spec|updateStrategy|type":    "OnDelete",
		"CronJob queues-backup":                          "<nil>",
		"Deployment queues-follow":                       "<nil>",
		nodeConfig:                                       "queues-2.queues-nodes.shop.svc:6222",

		nodePod + "affinity|podAntiAffinity|requiredDuringSchedulingIgnoredDuringExecution|0|topologyKey": "kubernetes.io/hostname",
	})
	checkConfig(t, binary, m.at(nodeConfig), "queues-0")
}

func checkChartValues(t *testing.T, binary string) {
	values := []string{"replicas=5,tlsSecret=api,storage.className=fast,requiredTopologyKey=,podMonitor.enabled=true,podMonitor.cluster=paris,backup.to=s3://b,backup.follow.to=s3://c"}
	want := map[string]string{
		nodePod + "affinity":                          "<nil>",
		nodeConfig:                                    "queues-4.queues-nodes.shop.svc:6222",
		"PodMonitor queues|spec|jobLabel":             "app.kubernetes.io/name",
		"PodMonitor queues|spec":                      "replacement:paris targetLabel:cluster",
		backupPod + "metadata|labels":                 "name:dms-backup",
		backupPod + "spec|containers|0|args":          "--url=https://queues.shop.svc --keys=/keys --to=s3://b/$(JOB_NAME) --ca=/tls/tls.crt]",
		followPod + "containers|0|args":               "[backup --url=https://queues.shop.svc --keys=/keys --to=s3://c --follow=5s --ca=/tls/tls.crt]",
		"Deployment queues-follow|spec|strategy|type": "Recreate",

		"CronJob queues-backup|spec|jobTemplate|spec|activeDeadlineSeconds": "43200",
	}
	for pod, prefix := range map[string]string{nodePod: "", backupPod + "spec|": "backup.", followPod: "backup."} {
		for value, path := range map[string]string{
			"env[0].name": "containers|0|env", "envFrom[0].secretRef.name": "containers|0|envFrom", "serviceAccountName": "serviceAccountName",
			"volumes[0].name": "volumes", "volumeMounts[0].name": "containers|0|volumeMounts",
		} {
			values, want[pod+path] = append(values, prefix+value+"=extra"), "extra"
		}
	}
	values = append(values, "updater.podAnnotations.mesh=off,updater.resources.limits.cpu=3,backup.podAnnotations.mesh=off")
	for _, pod := range []string{"Deployment queues-updater|spec|template|", "Job queues-rollout|spec|template|"} {
		want[pod+"metadata|annotations|mesh"] = "off"
		want[pod+"spec|containers|0|resources|limits|cpu"] = "3"
	}
	want[backupPod+"metadata|annotations|mesh"] = "off"
	render(t, values...).expect(t, want)

	regrown := render(t, "replicas=4,nodes.3.name=queues-3b,nodes.0.zone=a,nodes.1.zone=b,nodes.2.zone=c,nodes.3.zone=a")
	checkConfig(t, binary, regrown.at(nodeConfig), "queues-3b")
}

// Helm allows release names of up to 53 characters.
func checkLongReleaseNames(t *testing.T, binary string) {
	const longest = "message-queues-for-the-shop-in-the-eu-central-regions"
	for release, node := range map[string]string{
		longest[:29] + "n": longest[:29] + "n-2", // fits, and keeps its name
		longest[:32] + "x": longest[:27] + "-2",
		longest[:45] + "x": longest[:27] + "-2",
		longest:            longest[:27] + "-2",
	} {
		m := renderRelease(t, release, "backup.to=s3://b")
		config := m.at("ConfigMap " + release + "|data|dms.yaml")
		for resource := range m {
			kind, name, _ := strings.Cut(resource, " ")
			if len(name) > 63 || len(name) > 52 && (kind == "StatefulSet" || kind == "CronJob" || kind == "Job") {
				t.Errorf("the name of %s is too long", resource)
			}
			if kind == "StatefulSet" && !strings.Contains(config, "address: "+name+"-2."+release+"-nodes.") {
				t.Errorf("no peer has the address of the pod %s-2:\n%s", name, config)
			}
		}
		checkConfig(t, binary, config, node)
	}
}

// checkConfig has the binary check a configuration for nodes in containers, with keys where this test may write.
func checkConfig(t *testing.T, binary, config, node string) {
	t.Helper()
	if !strings.Contains(config, "operator") {
		t.Errorf("no key has the operator role:\n%s", config)
	}
	folder := newFolder(t)
	keys := filepath.Join(folder, "keys")
	if out, err := somebody(exec.Command(binary, "keys", "init", "--dir", keys, "--secret", keys+"/firstkey"), folder).CombinedOutput(); err != nil {
		t.Fatalf("make keys: %v\n%s", err, out)
	}
	config = strings.ReplaceAll(strings.ReplaceAll(config, "/keys", keys), "/var/lib/dms", folder)
	file := filepath.Join(folder, "dms.yaml")
	if err := os.WriteFile(file, []byte("node: "+node+"\n"+config), 0o644); err != nil { //nolint:gosec // it has no secrets
		t.Fatal(err)
	}
	if out, err := somebody(exec.Command(binary, "check", "--config", file), folder).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s\n%s", err, out, config)
	}
}
