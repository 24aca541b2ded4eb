//go:build soak

package modeltest

import (
	"fmt"
	"testing"
)

// TestDeliveryModel plays -model.n operations.
func TestDeliveryModel(t *testing.T) {
	const perSequence = 200
	for seed := range uint64(max(*operations/perSequence, 1)) {
		t.Run(fmt.Sprint("seed=", 100+seed), func(t *testing.T) {
			t.Parallel()
			playPaced(t, 100+seed, perSequence)
		})
	}
}
