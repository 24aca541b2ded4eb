package deploy

import (
	_ "embed" // for go:embed
	"runtime"
	"runtime/debug"
	"strings"
)

//go:embed docs/CHANGELOG.md
var changelog string

// release returns the version number from the changelog's first release heading.
func release() string {
	_, after, _ := strings.Cut(changelog, "\n## ")
	number, _, _ := strings.Cut(after, "\n")
	return number
}

// BuildInfo describes the versions from which this binary was built.
type BuildInfo struct {
	Version  string `json:"version"`  // DMS release number, such as 0.3.0
	Revision string `json:"revision"` // Git commit, with "+dirty" if there were uncommitted changes
	Go       string `json:"go"`
	Storage  string `json:"storage"` // version of the embedded nats-server
}

// Build returns the version information embedded in the binary.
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
