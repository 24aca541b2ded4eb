//go:build soak

package api

import "testing"

func TestConcurrentCreatesOfManyNamesHaveOneWinnerEach(t *testing.T) {
	t.Parallel()
	raceForNames(t, 50)
}
