//go:build soak

package push

import "testing"

func TestOutageOfADayIsChargedToOneMessageAtATime(t *testing.T) { checkOutages(t, day) }
