//go:build soak

package line_test

import "testing"

func TestLineInvariantsHoldForAllSeeds(t *testing.T) { playSeeds(t, 1) }
