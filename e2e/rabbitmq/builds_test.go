package main

import "testing"

func TestTheIntervalOfAMedianHasTheRanksOfTheSignTest(t *testing.T) {
	for n, want := range map[int]estimate{6: {3.5, 1, 6}, 9: {5, 2, 8}, 12: {6.5, 3, 10}, 20: {10.5, 6, 15}, 100: {50.5, 40, 61}} {
		var values []float64
		for i := n; i > 0; i-- {
			values = append(values, float64(i))
		}
		if got := medianOf(values); got != want {
			t.Errorf("%d values: %v, want %v", n, got, want)
		}
	}
}

func TestAVerdictNeedsAQuietControl(t *testing.T) {
	quiet, slower := estimate{1.02, 0.97, 1.06}, estimate{0.85, 0.8, 0.9}
	for want, e := range map[string][2]estimate{
		"lower":                            {slower, quiet},
		"within 10%":                       {quiet, quiet},
		"the machine is too noisy to tell": {slower, {0.93, 0.8, 1.1}},
		"the machine is too noisy to tell; add rounds": {{0.95, 0.8, 1.1}, quiet},
	} {
		if got := verdict(e[0], e[1]); got != want {
			t.Errorf("%v with the control %v: %q, want %q", e[0], e[1], got, want)
		}
	}
}
