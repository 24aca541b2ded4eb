package session

import (
	"testing"

	"dms/tenancy/base/stored/storedtest"
)

func TestWhatALaterVersionAddedIsKept(t *testing.T) { storedtest.Keeps(t, new(record)) }
