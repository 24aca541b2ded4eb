package console

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"regexp"
	"strconv"
	"strings"

	"dms/facade/middleware"
)

// "make console" builds the application before the program. Without it, the directory has only a
// placeholder, and the program still builds.
//
//go:embed all:dist
var dist embed.FS

const (
	index    = "index.html"
	htmlKind = "text/html; charset=utf-8"
	// assets is the directory of files with a hash of their content in their names.
	assets = "assets/"
	// noncePlace is the placeholder in index.html for each response's nonce.
	noncePlace = "__CSP_NONCE__"
)

var hashedName = regexp.MustCompile(`^assets/(?:.*/)?[^/]+-[A-Za-z0-9_-]{8,}\.[a-z0-9.]+$`)

type application struct {
	files map[string]file
	page  [][]byte // index.html, split at the nonce placeholders; nil if nothing was built
}

// file is one file of the application, plain and compressed.
type file struct {
	kind      string
	immutable bool
	plain     variant
	packed    []variant // in order of preference
}

type variant struct {
	encoding string // "" is plain
	body     []byte
	tag      string // its ETag
}

func newVariant(encoding string, body []byte) variant {
	sum := sha256.Sum256(append([]byte(encoding+"\n"), body...))
	return variant{encoding, body, `"` + base64.RawURLEncoding.EncodeToString(sum[:16]) + `"`}
}

func newApplication(from fs.FS) (*application, error) {
	a := &application{files: make(map[string]file)}
	err := fs.WalkDir(from, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || strings.HasPrefix(path.Base(name), ".") || strings.HasSuffix(name, ".br") || strings.HasSuffix(name, ".gz") {
			return err
		}
		body, err := fs.ReadFile(from, name)
		if err != nil {
			return err
		}
		if name == index {
			a.page = bytes.Split(body, []byte(noncePlace))
			return nil
		}
		f := file{kind: cmp.Or(kinds[path.Ext(name)], "application/octet-stream"), immutable: hashedName.MatchString(name), plain: newVariant("", body)}
		for _, packed := range []struct{ encoding, ending string }{{"br", ".br"}, {"gzip", ".gz"}} {
			body, err := fs.ReadFile(from, name+packed.ending)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return err
			}
			f.packed = append(f.packed, newVariant(packed.encoding, body))
		}
		a.files[name] = f
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read console assets: %w", err)
	}
	return a, nil
}

// kinds replaces package mime, because the types that the machine knows may differ.
var kinds = map[string]string{
	".js": "text/javascript; charset=utf-8", ".mjs": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8",
	".html": htmlKind, ".txt": "text/plain; charset=utf-8", ".json": "application/json", ".map": "application/json",
	".webmanifest": "application/manifest+json", ".svg": "image/svg+xml", ".png": "image/png", ".ico": "image/x-icon", ".woff2": "font/woff2",
}

// file serves the files of the application. All other paths get its only page.
func (c *Console) file(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, Path)
	f, known := c.app.files[name]
	switch {
	case known:
		f.serve(w, r)
	case strings.HasPrefix(name, assets), path.Ext(name) != "" && name != index:
		c.problem(w, http.StatusNotFound, "no_such_file", "the console has no such file", nil)
	case c.app.page == nil:
		c.show(w, http.StatusOK, message{
			Title: "The console was not built",
			Text:  "This binary was built without the console. The API is available.",
			Hint:  "To get the console, install Node.js 20.19 or newer, run “make console” and then “make build”, and start the service again.",
		})
	default:
		w.Header().Set("Cache-Control", "no-cache")
		_ = middleware.WriteBody(w, http.StatusOK, htmlKind, bytes.Join(c.app.page, []byte(policy(w)))) // the client may have disconnected
	}
}

func (f file) serve(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	v := f.plain
	if len(f.packed) > 0 {
		h.Set("Vary", "Accept-Encoding")
		for _, p := range f.packed {
			if accepts(r.Header.Values("Accept-Encoding"), p.encoding) {
				v = p
				h.Set("Content-Encoding", p.encoding)
				break
			}
		}
	}
	h.Set("Content-Type", f.kind)
	h.Set("ETag", v.tag)
	h.Set("Cache-Control", "no-cache")
	if f.immutable {
		h.Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	for _, tags := range r.Header.Values("If-None-Match") {
		if strings.Contains(tags, v.tag) {
			h.Del("Content-Encoding")
			w.WriteHeader(http.StatusNotModified)
			return
		}
	}
	_ = middleware.WriteBody(w, http.StatusOK, f.kind, v.body) // the client may have disconnected
}

// accepts reports whether Accept-Encoding permits the encoding. It must name the encoding, or "*", with a weight that is not zero.
func accepts(values []string, encoding string) bool {
	any := false
	for _, value := range values {
		for part := range strings.SplitSeq(value, ",") {
			name, weight, _ := strings.Cut(part, ";")
			name = strings.ToLower(strings.TrimSpace(name))
			if name != encoding && name != "*" {
				continue
			}
			good := true
			if q, ok := strings.CutPrefix(strings.ToLower(strings.ReplaceAll(weight, " ", "")), "q="); ok {
				f, err := strconv.ParseFloat(q, 64)
				good = err == nil && f > 0
			}
			if name == encoding {
				return good
			}
			any = good
		}
	}
	return any
}
