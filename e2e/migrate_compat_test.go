//go:build compat

package e2e

import (
	"encoding/json"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"dms/e2e/thirdparty"
	"dms/facade/service/sqsqueue"
)

func TestMigrationFromMoto(t *testing.T) {
	t.Parallel()
	m := migration{from: side{Project: Project{AccessKey: "moto", SecretKey: "moto"}, endpoint: thirdparty.StartMoto(t)}, to: newSide(t, 0)}
	fill := exec.CommandContext(t.Context(), thirdparty.Moto("python"), "python/migrate.py")
	fill.Env = m.command("migrate", "definitions").Env
	if out, err := fill.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	export := m.copyDefinitions("read 3 queues and 121 topics", `"partner", which allows 999999999999`, `"role", which allows arn:aws:iam::123456789012:role/producer`,
		`"bucket", which allows s3.amazonaws.com`, `"banned" is kept`, `"vpc", a Deny that DMS cannot enforce`, "with encryption (3)",
		"subscription of arn:aws:sqs:eu-west-1:999999999999:orders, which is not", "email subscription")
	text := strings.ReplaceAll(string(must(json.Marshal(export))(t)), `\"`, `"`)
	for part, want := range map[string]bool{
		`"dead_letter_queue":"dead-123456789012"`: true, `"max_consume_count":5`: true, `"VisibilityTimeout":"77"`: true, `"team":"shop"`: true,
		`"subscriptions":[{"queue":"orders","attributes":{"FilterPolicy":"{"kind":["order"]}","RawMessageDelivery":"true"}}]`: true,
		":" + sqsqueue.Account(m.to.ID) + ":events": true, "888888888888": true, ":123456789012:": false, "999999999999": false, "role/": false,
	} {
		if strings.Contains(text, part) != want {
			t.Errorf("the export has %s: %t\n%.3000s", part, !want, text)
		}
	}

	m.run(0, "migrate messages orders dead*") // Moto can return a message to two concurrent receivers
	var one sync.Mutex                        // which must not happen in a FIFO queue
	m.from.t = t
	m.from = m.from.proxied(func(_ string, _ []byte, forward func() (int, []byte)) (int, []byte) {
		one.Lock()
		defer one.Unlock()
		return forward()
	})
	m.run(0, "migrate messages payments.fifo", "payments.fifo 100 0 0")
	m.to.wantNumbers("payments.fifo", 100, 3)
	orders, bodies := m.to.stored("orders"), make(map[string]bool)
	for _, one := range orders {
		bodies[string(one.Body)] = true
	}
	first := m.to.receive("payments.fifo")[0]
	if len(orders) != 100 || len(bodies) != 100 || string(first.MessageAttributes["bytes"].BinaryValue) != "\x00\xff" || first.Attributes["MessageDeduplicationId"] != "id-"+*first.Body {
		t.Errorf("%d orders, %d distinct; the first payment is %+v", len(orders), len(bodies), first)
	}
}
