// Command image builds a container image from a directory, without a container engine, in the format that docker load, podman load and
// ctr image import read. The build is reproducible.
package main

import (
	"archive/tar"
	"bytes"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// user runs the service in the image. It owns these directories, for volumes.
const user = 10001

var ownFolders = []string{"var/lib/dms", "keys"}

func main() {
	root := flag.String("root", "", "folder with the files of the image")
	out := flag.String("out", "", "file for the image")
	version := flag.String("version", "", "of the program, which becomes the image's tag")
	arch := flag.String("arch", "amd64", "architecture")
	at := flag.Int64("at", 0, "time of everything in it, in epoch seconds")
	flag.Parse()
	if err := build(*root, *out, *version, *arch, time.Unix(*at, 0).UTC()); err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

func build(root, out, version, arch string, at time.Time) error {
	tag, err := name.NewTag("dms:" + version)
	if err != nil {
		return err
	}
	files, err := pack(os.DirFS(root), at)
	if err != nil {
		return err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files)), nil })
	if err != nil {
		return err
	}
	image, err := mutate.AppendLayers(empty.Image, layer)
	if err != nil {
		return err
	}
	image, err = mutate.ConfigFile(image, &v1.ConfigFile{
		Architecture: arch, OS: "linux", Created: v1.Time{Time: at},
		Config: v1.Config{
			User:       fmt.Sprintf("%d:%d", user, user),
			Entrypoint: []string{"/usr/bin/dms"}, Cmd: []string{"serve", "--config", "/etc/dms/dms.yaml"},
			Env: []string{"container=oci"}, // shortens the default of stop.drain
			Healthcheck: &v1.HealthConfig{
				Test:     []string{"CMD", "/usr/bin/dms", "check", "--ready"},
				Interval: 5 * time.Second, Timeout: 10 * time.Second, StartPeriod: 30 * time.Minute, Retries: 3,
			},
			WorkingDir: "/var/lib/dms", Volumes: map[string]struct{}{"/var/lib/dms": {}},
			ExposedPorts: map[string]struct{}{"8080/tcp": {}, "9090/tcp": {}, "6222/tcp": {}},
			Labels:       map[string]string{"org.opencontainers.image.title": "dms", "org.opencontainers.image.version": version},
		},
		RootFS: must(image.ConfigFile()).RootFS,
	})
	if err != nil {
		return err
	}
	return tarball.WriteToFile(out, tag, image)
}

func must(c *v1.ConfigFile, err error) *v1.ConfigFile {
	if err != nil {
		panic("an image without a configuration: " + err.Error())
	}
	return c
}

func pack(root fs.FS, at time.Time) ([]byte, error) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	err := fs.WalkDir(root, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		h, err := tar.FileInfoHeader(info, "")
		if err != nil {
			return err
		}
		h.Name, h.ModTime, h.Uname, h.Gname, h.Uid, h.Gid = path, at, "", "", 0, 0
		h.AccessTime, h.ChangeTime = time.Time{}, time.Time{}
		if d.IsDir() {
			h.Name += "/"
		}
		if slices.Contains(ownFolders, path) {
			h.Uid, h.Gid = user, user
		}
		if err := w.WriteHeader(h); err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(root, path)
		if err != nil {
			return err
		}
		_, err = w.Write(data)
		return err
	})
	if err != nil {
		return nil, err
	}
	return b.Bytes(), w.Close()
}
