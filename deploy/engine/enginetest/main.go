package enginetest

import (
	"fmt"
	"os"
	"testing"
)

// Main is what TestMain does in a package whose tests share a cluster, which it puts
// where shared points. Each test uses projects of its own. It ends the process.
func Main(m *testing.M, shared **Cluster) { runWith(m, shared, Open) }

// MainSized is Main with room for that many bytes on each member.
func MainSized(m *testing.M, shared **Cluster, bytes int64) {
	runWith(m, shared, func() (*Cluster, error) { return OpenSized(bytes, false) })
}

func runWith(m *testing.M, shared **Cluster, start func() (*Cluster, error)) {
	c, err := start()
	if err != nil {
		fmt.Fprintln(os.Stderr, "cannot start the engine:", err)
		os.Exit(1)
	}
	*shared = c
	code := m.Run()
	c.Stop()
	os.Exit(code)
}
