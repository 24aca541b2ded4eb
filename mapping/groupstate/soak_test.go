//go:build soak

package groupstate_test

import "testing"

func TestLineInvariantsHoldForAllSeeds(t *testing.T) { playSeeds(t, 1) }
