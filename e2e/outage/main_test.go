//go:build durability || soak

package outage

import (
	"testing"

	"dms/deploy/engine/enginetest"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	enginetest.RunBeside(3)
	goleak.VerifyTestMain(m)
}
