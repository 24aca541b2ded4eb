//go:build soak

package apitest

import "testing"

func TestConcurrentCreatesOfManyNamesHaveOneWinnerEach(t *testing.T) {
	t.Parallel()
	raceForNames(t, 50)
}
