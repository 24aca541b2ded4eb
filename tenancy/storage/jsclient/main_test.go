package jsclient

import (
	"testing"

	"dms/deploy/engine/enginetest"
)

var cluster *enginetest.Cluster

func TestMain(m *testing.M) { enginetest.Main(m, &cluster) }
