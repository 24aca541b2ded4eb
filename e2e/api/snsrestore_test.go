package api

import (
	"strings"

	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/deploy/engine/enginetest"
	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

// inProject returns a manager's client for another project.
func (a twoAPIs) inProject(id tenancy.ProjectID) twoAPIs {
	a.rest = patient(nodetest.NewCaller(a.T, a.cluster.URL(a.T, 0), id, a.cluster.Token(a.T, id, tenancy.Manager)))
	return a.withKey(`{"roles":["manager"]}`)
}

func (a twoAPIs) testRestoredSubscriptions() {
	from, to := enginetest.NewProject().ID, enginetest.NewProject().ID
	subscribe := func(c twoAPIs) (topic, arn string) {
		topic = c.topic("events")
		return topic, c.sns("Subscribe", subscription(topic, "orders", "RedrivePolicy", redriveTo(topic, "dead"))...).SubscriptionArn
	}
	subscribe(a.inProject(from))
	client, err := backup.Reach(backup.Address{URL: a.cluster.URL(a.T, 0), KeysDir: a.cluster.Config(0).KeysDir})
	a.check(err)
	client.Notify = func(line string) { a.Log(line) }
	folder := backupstore.Dir(a.TempDir())
	index, err := client.Take(a.Context(), folder, "test", []tenancy.ProjectID{from})
	a.check(err)
	a.check(client.Restore(a.Context(), folder, index.Project(from), to))

	restored := a.inProject(to)
	topic, arn := subscribe(restored)
	got := restored.sns("GetSubscriptionAttributes", "SubscriptionArn", arn)
	a.equal("endpoint", got.attribute("Endpoint"), queueBeside(topic, "orders"))
	a.equal("redrive policy", got.attribute("RedrivePolicy"), redriveTo(topic, "dead"))
	restored.create("orders")
	restored.sns("Publish", "TopicArn", topic, "Message", "x")
	envelope := restored.take("orders").Body
	a.equal(envelope+" names "+topic, strings.Contains(envelope, `"TopicArn":"`+topic+`"`), true)
}
