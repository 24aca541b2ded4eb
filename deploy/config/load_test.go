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

func TestMisleadingYAMLIsRejected(t *testing.T) {
	rule := func(expression string) string {
		return oneProvider("claims:\n      rules:\n      - expression: " + expression)
	}
	for text, want := range map[string]string{
		rule("! has(claims.guest)"):              "line 14: YAML reads \"!\"",
		rule("!has(claims.guest)"):               "put the value in quotes",
		"data_folder: &data\n":                   "line 8: YAML reads \"&\"",
		"log: {requests: ture}\n":                `log.requests: expected true or false, not "ture"`,
		"api: &a {<<: *a}\n":                     "refers to a value that contains it",
		"limits: {failures_per_second: 0.5}\n":   `limits.failures_per_second: expected a whole number, not "0.5"`,
		"api: {domain: Research, Development}\n": "has no value",
	} {
		if _, err := load(t, minimal+text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
	c, err := load(t, minimal+rule("'! has(claims.guest)'")+"tenants: {limits: {queues: 010}}\nlimits: {<<: [{requests_per_second: 1_000}, {polls_per_source: '7'}]}\n---\n")
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(c.IdentityProviders[0].Claims.Rules[0].Expression, c.Tenants.Limits.Queues, c.Limits.RequestsPerSecond, c.Limits.PollsPerSource); got != "! has(claims.guest)10 1000 7" {
		t.Errorf("got %s", got)
	}
}

func TestANoBreakSpaceIsRejected(t *testing.T) {
	for text, want := range map[string]string{"node: a\ndata_folder:\u00a0data\n": "ordinary spaces", "log:\n\u00a0\u00a0level: info\n": `line 2: unknown key "\u00a0`} {
		if _, err := load(t, text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// "docker stop" kills a process after 10 s.
func TestTheDrainIsShorterInAContainer(t *testing.T) {
	for _, c := range []struct{ container, setting, want string }{{"", "", "10s"}, {"oci", "", "3s"}, {"oci", "stop: {drain: 10s}\n", "10s"}} {
		t.Setenv("container", c.container)
		if got, err := load(t, minimal+c.setting); err != nil || got.Stop.Drain.String() != c.want {
			t.Errorf("%+v: got %v, %v", c, got.Stop.Drain, err)
		}
	}
}

func TestValuesAreReadAsTyped(t *testing.T) {
	for text, want := range map[string]string{"0": "0s", "1d12h": "36h0m0s", `"7d"`: "168h0m0s"} {
		if c, err := load(t, minimal+"queues: {sleep_after: "+text+"}\n"); err != nil || c.Queues.SleepAfter.String() != want {
			t.Errorf("%s: got %v, %v", text, c.Queues.SleepAfter, err)
		}
	}
	for text, want := range map[string]string{
		"queues: {sleep_after: 5}\n":           "invalid duration",
		"tenants: {limits: {queues: 1.000}}\n": "thousands separator",
		"api: {domain: “Research”}\n":          "api.domain: typographic quotes",
	} {
		if _, err := load(t, minimal+text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestTrustedProxiesAreAddressesOrNetworks(t *testing.T) {
	t.Parallel()
	c, _, found := parse([]byte(`api: {trusted_proxies: [10.0.0.1, "::1", "::ffff:10.0.0.2", 10.1.0.0/16]}`))
	if got := fmt.Sprint(c.API.TrustedProxies); len(found) > 0 || got != "[10.0.0.1/32 ::1/128 10.0.0.2/32 10.1.0.0/16]" {
		t.Errorf("got %s, %q", got, found)
	}
	if _, _, found := parse([]byte(`api: {trusted_proxies: [proxy.example]}`)); !strings.Contains(fmt.Sprint(found), "expected an IP address or a network") {
		t.Errorf("got %q", found)
	}
}

func TestABooleanMayBeQuotedLikeANumber(t *testing.T) {
	for text, want := range map[string]bool{`"true"`: true, `'True'`: true, `"false"`: false, `yes`: true} {
		if c, err := load(t, minimal+"log: {requests: "+text+"}\n"); err != nil || c.Log.Requests != want {
			t.Errorf("%s: got %v and %v, want %v", text, c.Log.Requests, err, want)
		}
	}
}
