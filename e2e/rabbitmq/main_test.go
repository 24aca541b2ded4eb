//go:build soak

package main

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestTheComparisonMeasuresBothBrokers(t *testing.T) {
	var out strings.Builder
	if err := compare(t.Context(), options{prefix: installation(), rounds: 1, idleQueues: 10, each: time.Second}, &out); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	t.Log("\n" + out.String())
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")[1:]
	if want := 2 * (len(loadRows) + len(idleRows)); len(lines) != want {
		t.Errorf("the report has %d figures, want %d", len(lines), want)
	}
	for _, line := range lines {
		fields := strings.Fields(line)
		for _, median := range []string{fields[len(fields)-5], fields[len(fields)-3]} {
			if value, err := strconv.ParseFloat(median, 64); err != nil || value <= 0 {
				t.Errorf("a figure is not positive: %s", line)
			}
		}
	}
}
