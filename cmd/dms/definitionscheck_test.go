package main

import (
	"fmt"
	"strings"
	"testing"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/facade/service/sqsqueue"
	"dms/tenancy"
	"dms/tenancy/base/testkit/porttest"
)

const checkedFile = `
owner: shop
secrets: [KEY, TOKEN]
queues:
  - name: orders
    sqs_attributes: {Policy: {Statement: {Effect: Allow, Principal: {AWS: "ACCOUNT"}, Action: "sqs:ReceiveMessage"}}}
    groups:
      - {name: hook, target: {url: "BASE/private-hook?token=${TOKEN}", secret: "${KEY}", authorization: "Bearer ${TOKEN}"}}
topics:
  - name: events
    subscriptions:
      - {url: "BASE/private-first?token=${TOKEN}", attributes: {RawMessageDelivery: true}}
      - {url: "BASE/private-second?token=${TOKEN}"}
alarms:
  - {name: backlog, enabled: false, metric: queued_messages, comparison: ">", threshold: 1, webhooks: [{url: "BASE/private-alarm?token=${TOKEN}", secret: "${KEY}"}]}
`

func TestCheckNeedsNoSecretsAndNoManager(t *testing.T) {
	c := nodetest.StartNodes(t, 1, func(c *config.Config) {
		c.Targets.Allow, c.Monitoring.WebhookAllow = []string{"http://127.0.0.1"}, []string{"http://127.0.0.1"}
	})
	project := c.AccessKey(0).Project
	file := strings.NewReplacer("BASE", "http://"+porttest.Address(t), "ACCOUNT", sqsqueue.Account(string(c.AccessKey(1).Project))).Replace(checkedFile)
	as := func(role tenancy.Role, key, token string) {
		t.Setenv("DMS_TOKEN", c.Token(t, project, role))
		t.Setenv("KEY", key)
		t.Setenv("TOKEN", token)
	}
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("DMS_ENDPOINT", c.URL(t, 0))
	t.Setenv("DMS_ACCESS_KEY", "")
	t.Setenv("DMS_PROJECT_ID", string(project))
	const check, key, token = "apply --check -", "confidential-signing-key", "confidential-token"

	as(tenancy.Viewer, "", "")
	expect(t, file, exitDrift, "create", check)
	expect(t, file, exitFailure, "is not set", "apply --dry-run -")
	as(tenancy.Manager, key, token)
	expect(t, file, exitOK, "create", "apply -")
	for _, owner := range []string{"billing", "search"} {
		expect(t, fmt.Sprintf("{owner: %s, queues: [%[1]s-a, %[1]s-b]}", owner), exitOK, "", "apply -")
	}
	if plan := expect(t, file, exitOK, "kept: 4 objects of other owners (billing: 2, search: 2)", check); strings.Contains(plan, "billing-a") {
		t.Errorf("the plan lists another owner's queue:\n%s", plan)
	}
	as(tenancy.Manager, key+"2", token)
	expect(t, file, exitDrift, "replace the secret", check)

	for _, caller := range []struct {
		role       tenancy.Role
		key, token string
	}{{tenancy.Manager, "", ""}, {tenancy.Manager, key, ""}, {tenancy.Viewer, "", ""}, {tenancy.Viewer, key + "2", "a-wrong-guess"}} {
		as(caller.role, caller.key, caller.token)
		expect(t, file, exitOK, "were not compared", check+" --prune")
		for old, changed := range map[string]string{
			"private-hook": "x", "private-first": "x", "private-alarm": "x", "threshold: 1": "threshold: 2", "Delivery: true": "Delivery: false",
		} {
			plan := expect(t, strings.Replace(file, old, changed, 1), exitDrift, "", check+" -o json")
			if strings.Contains(plan, "confidential") || caller.role == tenancy.Viewer && strings.HasPrefix(old, "private") && strings.Contains(plan, old) {
				t.Errorf("the plan for a %s reveals a secret or a stored URL:\n%s", caller.role, plan)
			}
		}
	}
	expect(t, file, exitFailure, "403", "apply --dry-run -")
	as(tenancy.Manager, key, token)
	expect(t, file, exitOK, "unchanged", check) // no check has changed a cached URL
}
