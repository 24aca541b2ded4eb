//go:build soak

package main

import (
	"regexp"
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
	if want := 2 * len(options{}.rows()); len(lines) != want {
		t.Errorf("the report has %d figures, want %d", len(lines), want)
	}
	median := regexp.MustCompile(`(\S+) \(`)
	for i, line := range lines {
		medians, want := median.FindAllStringSubmatch(line, -1), 2
		if i < 2*len(sendRows) {
			want++ // the floor
		}
		if len(medians) != want {
			t.Errorf("got %d medians, want %d: %s", len(medians), want, line)
		}
		for _, m := range medians {
			if value, err := strconv.ParseFloat(m[1], 64); err != nil || value <= 0 {
				t.Errorf("a figure is not positive: %s", line)
			}
		}
	}
}
