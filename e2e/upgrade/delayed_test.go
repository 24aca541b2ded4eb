//go:build durability

package upgrade

import (
	"fmt"
	"testing"
	"time"
)

// Each version stores a burst of delayed messages, which the other one must deliver.
func TestDelayedMessagesSurviveAnUpgradeAndARollback(t *testing.T) {
	t.Parallel()
	c := startCluster(t, released[lastRelease], nil)
	user := func() customer {
		return newCustomer(t, "http://"+c.Nodes[0].Address, c.Projects[0].ID, c.Projects[0].Token)
	}
	user().call(nil, "POST", "/definitions", `{"queues":[{"name":"orders","groups":["g"]}]}`)
	paths := user().pathsByName()
	for round, next := range []string{present, released[lastRelease]} {
		const delay = 20 * time.Second
		var texts []string
		for i := range 200 {
			texts = append(texts, fmt.Sprint(round, "-", i))
		}
		sender, begin := user(), time.Now()
		sender.send(paths["orders"]+"/bulk", fmt.Sprint(`,"delay_time":`, delay.Milliseconds()), texts...)
		must(t, c.KillAll())
		if time.Since(begin) >= delay {
			t.Fatal("messages fell due before the version was replaced")
		}
		c.Use(next)
		_, err := c.Run(t.Context())
		must(t, err)
		user().expect(false, paths["orders/g"]+"/messages"+usual, texts...)
	}
}
