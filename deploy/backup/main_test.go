package backup_test

import (
	"os"
	"testing"

	"dms/deploy/engine/enginetest"
)

func TestMain(m *testing.M) {
	enginetest.RunBeside(4)
	os.Exit(m.Run())
}
