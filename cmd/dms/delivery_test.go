package main

import (
	"strings"
	"testing"
)

func testDeliveryPolicy(t *testing.T, q string) {
	succeeds(t, "", "group create --rate 0.5 --max-in-flight 20 --retry-min 5s", q, "paced")
	succeeds(t, "0.5/s, max 20 in flight, retry 5-600s", "group list", q)
	succeeds(t, "", "group update --rate 0 --retry-max 1m", q, "paced")
	succeeds(t, "", "group pause", q, "paced")
	succeeds(t, "1 sent", "message send", q, "held")
	succeeds(t, "paused, max 20 in flight, retry 5-60s", "status")
	succeeds(t, `"delivery_state": "paused"`, "group list -o json", q)
	succeeds(t, "", "group update --no-retry --max-in-flight 0", q, "paced")
	succeeds(t, "", "group resume", q, "paced")
	if out := succeeds(t, "paced", "group list -o json", q); strings.Contains(out, `"delivery":`) {
		t.Errorf("the policy was not removed:\n%s", out)
	}
	succeeds(t, "held", "message consume --ack --wait 60s --max 1", q, "paced")
	expect(t, "", exitUsage, "whole seconds", "group update --retry-min 500ms", q, "paced")
	expect(t, "", exitUsage, "cannot be combined", "group update --no-retry --retry-max 1s", q, "paced")
	fails(t, "delivery.rate must be", "group update --rate 1e12", q, "paced")
}

func testDefinitionPolicies(t *testing.T) {
	const file = `
queues:
  - {name: paced, sqs_attributes: {}, groups: [{name: sqs, delivery: POLICY}, {name: other, delivery: POLICY}]}
topics:
  - {name: paced, subscriptions: [{queue: paced, delivery: POLICY}]}`
	with := func(policy string) string { return strings.ReplaceAll(file, "POLICY", policy) }
	wantEverywhere := func(summary string) {
		t.Helper()
		if out := succeeds(t, "", "group list paced") + succeeds(t, "", "group list topic:paced"); strings.Count(out, "  "+summary+"\n") != 3 {
			t.Errorf("want %q three times:\n%s", summary, out)
		}
	}
	applies(t, with("{paused: true, rate: 2.5, retry: {max_seconds: 60}}"), "create")
	wantEverywhere("paused, 2.5/s, retry 1-60s")
	if exported := succeeds(t, "", "export"); strings.Count(exported, "rate: 2.5") != 3 {
		t.Errorf("the export lacks a policy:\n%s", exported)
	}
	applies(t, with("{max_in_flight: 4}"), `delivery.rate: "2.5" -> "unlimited"`)
	wantEverywhere("paused, max 4 in flight")
	applies(t, with("null"), "unchanged")
	expect(t, with("{retry: {min_seconds: 0}}"), exitFailure, "whole numbers from 1 to 43200", "apply -")
	applies(t, with("{paused: false}"), "update")
	wantEverywhere("-")
}
