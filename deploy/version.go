package deploy

import (
	_ "embed" // docs/CHANGELOG.md
	"runtime"
	"runtime/debug"
	"strings"
)

//go:embed docs/CHANGELOG.md
var changelog string

// release is the number of this version, which the changelog has first.
func release() string {
	_, after, _ := strings.Cut(changelog, "\n## ")
	number, _, _ := strings.Cut(after, "\n")
	return number
}

// BuildInfo says what this binary is made of.
type BuildInfo struct {
	Version  string `json:"version"`  // such as 0.3.0
	Revision string `json:"revision"` // commit, with "+dirty" when files were changed
	Go       string `json:"go"`
	Storage  string `json:"storage"` // version of the embedded nats-server
}

// Build reads what the linker has written into the binary.
func Build() BuildInfo {
	b := BuildInfo{Version: release(), Revision: "unknown", Go: runtime.Version(), Storage: "unknown"}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return b
	}
	dirty := ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			b.Revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "+dirty"
		}
	}
	b.Revision += dirty
	for _, d := range info.Deps {
		if d.Path == "github.com/nats-io/nats-server/v2" {
			b.Storage = d.Version
		}
	}
	return b
}
