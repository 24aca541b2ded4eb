package chaos

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"dms/e2e/overlay"
	"dms/e2e/overlay/planted"
)

// Builds of the service. planted.Variable tells a process of the last four what to do.
const (
	shipped  = "shipped"
	unsynced = "unsynced" // confirms before it has written, and must lose
	deaf     = "deaf"     // does not wake the polls of a queue that resumes
	skewed   = "skewed"   // has a clock that is fast by so many seconds
	crashing = "crashing" // kills itself at that point of a request, now and then
	stuck    = "stuck"    // loses its storage, and cannot end it, when that file is there
	restless = "restless" // hands its queues over to other coordinators while that file exists
)

// changes says what a build differs in.
func changes(name string) []overlay.Change {
	switch name {
	case unsynced: // what the product has no option for, and the check that notices
		return []overlay.Change{
			{File: "deploy/engine/options.go", Old: "true, SyncInterval: syncStores", New: "false, SyncInterval: 2 * time.Minute"},
			{File: "deploy/engine/server.go", Old: "if !info.Config.SyncAlways {", New: "if false {"},
		}
	case skewed: // what the storage asks is this clock too; monotonic times stay right
		source := goRoot() + "/src/time/"
		return []overlay.Change{
			overlay.Before(source+"time.go", "	if mono == 0 {\n", "sec += clockSkew"),
			overlay.Before(source+"zoneinfo.go", "var zoneinfoOnce sync.Once\n", `var clockSkew = func() int64 {
	text, _ := syscall.Getenv("`+planted.Variable+`")
	seconds, _ := atoi(text)
	return int64(seconds)
}()
`),
		}
	case deaf:
		return overlay.LostWakeUp()
	case crashing:
		return crashes()
	case stuck:
		return sticks()
	case restless:
		return overlay.Handovers()
	}
	return nil
}

// goRoot asks the go command, because a test that is built with -trimpath does not know the directory.
// After an error, the overlay reports the missing file.
func goRoot() string {
	out, _ := exec.Command("go", "env", "GOROOT").Output()
	return strings.TrimSpace(string(out))
}

// linkGoRoot returns a path in folder that can serve as GOROOT. The skewed build overlays package time, but the go command
// accepts no overlay for a path in the module cache, where it keeps a downloaded toolchain. The toolchain's files stay unchanged.
func linkGoRoot(folder string) (string, error) {
	link := filepath.Join(folder, "goroot")
	return link, os.Symlink(goRoot(), link)
}
