//go:build soak

package release

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"dms/e2e"

	"go.yaml.in/yaml/v3"
)

// Containers need an engine to run, and Kubernetes a cluster. What they would run is run here, and what they would read is read.

// unpack extracts an archive, with its owners if this is root.
func unpack(t *testing.T, archive io.Reader, folder string) {
	t.Helper()
	for r := tar.NewReader(archive); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(folder, filepath.Clean("/"+h.Name))
		if h.Typeflag == tar.TypeDir {
			err = os.MkdirAll(path, h.FileInfo().Mode().Perm())
		} else {
			var data []byte
			if data, err = io.ReadAll(r); err == nil {
				err = os.WriteFile(path, data, h.FileInfo().Mode().Perm())
			}
		}
		if err == nil && os.Geteuid() == 0 {
			err = os.Chown(path, h.Uid, h.Gid)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// runImage runs the image as an engine does: its files alone, and its user.
func runImage(t *testing.T, file string) {
	image, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer image.Close()
	parts := newFolder(t)
	unpack(t, image, parts)
	var manifest []struct {
		Config   string
		RepoTags []string
		Layers   []string
	}
	readJSON(t, filepath.Join(parts, "manifest.json"), &manifest)
	if len(manifest) != 1 || len(manifest[0].Layers) != 1 || manifest[0].RepoTags[0] != "dms:0.1.0" {
		t.Fatalf("the image has the manifest %+v", manifest)
	}
	var described struct {
		Architecture string
		Config       struct {
			User            string
			Entrypoint, Cmd []string
		}
	}
	readJSON(t, filepath.Join(parts, manifest[0].Config), &described)
	if c := described.Config; described.Architecture != "amd64" || c.User != "10001:10001" || len(c.Cmd) == 0 {
		t.Errorf("the image is described as %+v", described)
	}
	packed, err := os.ReadFile(filepath.Join(parts, manifest[0].Layers[0]))
	if err != nil {
		t.Fatal(err)
	}
	layer, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	root := newFolder(t)
	unpack(t, layer, root)
	if err := os.Chmod(root, 0o755); err != nil { //nolint:gosec // as the root of a container is
		t.Fatal(err)
	}
	data := "/var/lib/dms"
	inside := func(args ...string) *exec.Cmd {
		cmd := exec.Command(described.Config.Entrypoint[0], args...)
		cmd.Dir, cmd.Env = data, []string{"HOME=/"}
		cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: root, Credential: &syscall.Credential{Uid: 10001, Gid: 10001}}
		if os.Geteuid() != 0 {
			cmd.Path, cmd.Dir, cmd.SysProcAttr = filepath.Join(root, cmd.Path), filepath.Join(root, data), nil
		}
		return cmd
	}
	if os.Geteuid() != 0 {
		data = filepath.Join(root, data)
	}
	if out, err := inside("keys", "init", "--dir", data+"/keys", "--unless-there").CombinedOutput(); err != nil {
		t.Fatalf("make keys: %v\n%s", err, out)
	}
	config := fmt.Sprintf("data_folder: %s/data\nkeys_folder: %[1]s/keys\napi: {listen: '127.0.0.1:0'}\nadmin: {listen: '127.0.0.1:0'}\nstop: {drain: 0s}\nlog: {level: info}\n", data)
	if err := os.WriteFile(filepath.Join(root, "etc/dms/dms.yaml"), []byte(config), 0o644); err != nil { //nolint:gosec // it has no secrets
		t.Fatal(err)
	}
	file = "/etc/dms/dms.yaml"
	if os.Geteuid() != 0 {
		file = filepath.Join(root, file)
	}
	p, err := e2e.Launch(inside("serve", "--config", file), nil)
	if err != nil {
		t.Fatal(err)
	}
	await(t, p, "a node in a container", func() bool { return strings.Contains(p.Log(), `"msg":"ready"`) })
	if err := p.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}

func readJSON(t *testing.T, path string, into any) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		t.Fatal(err)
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

func checkCompose(t *testing.T, source, binary string) {
	folder := filepath.Join(source, "deploy/package/container")
	text, err := os.ReadFile(filepath.Join(folder, "compose.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var compose struct {
		Services map[string]struct {
			Hostname string
			Command  []string
			Volumes  []string
			Configs  []struct{ Source, Target string }
		}
		Configs map[string]struct{ File string }
		Volumes map[string]any
	}
	if err := yaml.Unmarshal(text, &compose); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), binary, append(slices.Clone(compose.Services["keys"].Command), "--help")...).CombinedOutput(); err != nil {
		t.Errorf("the command for the keys: %v\n%s", err, out)
	}
	for _, node := range []string{"dms-1", "dms-2", "dms-3"} {
		s := compose.Services[node]
		if s.Hostname != node || len(s.Configs) != 1 || s.Configs[0].Target != "/etc/dms/dms.yaml" {
			t.Errorf("the service %s is %+v", node, s)
			continue
		}
		volume := strings.Replace(node, "dms", "data", 1)
		if _, declared := compose.Volumes[volume]; !declared || !slices.Contains(s.Volumes, volume+":/var/lib/dms") {
			t.Errorf("%s has no named data volume: %v", node, s.Volumes)
		}
		config, err := os.ReadFile(filepath.Join(folder, compose.Configs[s.Configs[0].Source].File))
		if err != nil {
			t.Fatal(err)
		}
		checkConfig(t, binary, string(config), node)
	}
}
