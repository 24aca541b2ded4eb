package apitest

import (
	"testing"

	"dms/deploy/engine/enginetest"

	"go.uber.org/goleak"
)

// TestMain fails if a test leaks a goroutine.
func TestMain(m *testing.M) {
	enginetest.RunBeside(4)
	goleak.VerifyTestMain(m)
}
