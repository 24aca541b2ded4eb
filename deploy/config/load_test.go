package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestANodeFindsItsNameByItsHost(t *testing.T) {
	c := Config{Cluster: ClusterOptions{Peers: []Peer{
		{Name: "dms-1", Address: "10.0.0.1:6222"}, {Name: "dms-3b", Address: "dms-3.nodes.svc:6222"},
		{Name: "dms-30", Address: "dms-30.nodes.svc:6222"}, {Name: "a", Address: "shared:1"}, {Name: "b", Address: "shared:2"},
	}}}
	for host, want := range map[string]string{"dms-1": "dms-1", "dms-3": "dms-3b", "shared": "", "dms": ""} {
		if got := c.nodeOfHost(host); got != want {
			t.Errorf("host %s is node %q, want %q", host, got, want)
		}
	}
}

func TestANoBreakSpaceIsNamed(t *testing.T) {
	for _, text := range []string{"node: a\ndata_folder:\u00a0data\n", "log:\n\u00a0\u00a0level: info\n"} {
		if _, err := load(t, text); !strings.Contains(fmt.Sprint(err), "line 2: no-break space") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
