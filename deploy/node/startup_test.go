package node

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The compiler orders a component after the values that it takes. Other orders matter too, such as applying tenants.start_held
// before anything calls an endpoint, so moving a step needs a change to testdata/startup.txt.
func TestComponentsStartInTheListedOrder(t *testing.T) {
	t.Parallel()
	d, err := NewDev(t.Context(), DevOptions{Listen: "127.0.0.1:0", Admin: "127.0.0.1:0", Data: t.TempDir(), DiskLimit: 1 << 30}, quiet())
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := d.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	if err := d.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, step := range d.steps.steps {
		got = append(got, step.name)
	}
	listed, err := os.ReadFile("testdata/startup.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(listed)), "\n")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("steps (-want +got):\n%s", diff)
	}
}
