//go:build soak

package main

import (
	"strings"
	"testing"
)

func TestEveryRowCanBeTimed(t *testing.T) {
	var out strings.Builder
	if err := sweep(t.Context(), options{factor: 2, rounds: 1, shrink: 100}, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	for _, r := range allRows() {
		if !strings.Contains(out.String(), "\n"+r.name+" ") {
			t.Errorf("the report lacks %q:\n%s", r.name, &out)
		}
	}
}
