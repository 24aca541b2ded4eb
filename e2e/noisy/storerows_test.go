package noisy

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync/atomic"

	"dms/e2e"
	"dms/tenancy"
	"dms/tenancy/base/testkit"
)

const (
	revocations = 5000
	deletedKeys = 5000
)

// storeRows fill the project's share of the stores in the control account.
func storeRows() []row {
	const section = "Projects: "
	return []row{
		limitRow("revocations", section+"Revoked tokens and temporary credentials", func(n *tenant) {
			n.fillKeyStore(revocations, "delete the access key", func(ctx context.Context) (e2e.Answer, error) {
				return n.rest("DELETE", "/access-keys/"+tenancy.NewTemporaryKeyID(tenancy.ProjectID(n.id)), nil)(ctx)
			})
		}).restarting(),
		limitRow("deleted keys", section+"Deleted access keys", func(n *tenant) {
			n.fillKeyStore(deletedKeys, "rotate an existing key", n.createAndDelete("/access-keys", object{"roles": []string{"viewer"}}))
		}),
		limitRow("deleted alarms", section+"Deleted alarms that await removal", func(n *tenant) {
			alarm := object{"name": "a", "metric": "available_messages", "comparison": ">", "threshold": 0}
			n.throttleFor("still being removed", 16, n.createAndDelete("/alarms", alarm))
		}),
	}
}

// fillKeyStore repeats a request until the share is full. The project must still be able to delete a key.
func (n *tenant) fillKeyStore(share int64, advice string, r request) {
	var leaked struct{ ID string }
	n.accepted(n.rest("POST", "/access-keys", object{"roles": []string{"viewer"}}), &leaked)
	var stored atomic.Int64
	var full atomic.Bool
	n.repeat(16, func(ctx context.Context) (a e2e.Answer, err error) {
		if full.Load() {
			return a, nil
		}
		if a, err = r(ctx); a.Status/100 == 2 {
			stored.Add(1)
		} else if throttled(a) && bytes.Contains(a.Body, []byte(advice)) {
			full.Store(true)
		}
		return a, err
	})
	check(n.T, testkit.Poll(n.ctx, func() error {
		if !full.Load() {
			return fmt.Errorf("the share is not full with %d records", stored.Load())
		}
		return nil
	}))
	if got := stored.Load(); got < share-100 || got > share+100 { // some requests are in flight
		n.Errorf("the share is full with %d records, want %d", got, share)
	}
	n.throttleFor(advice, 2, r)
	n.accepted(n.rest("DELETE", "/access-keys/"+leaked.ID, nil))
}

// createAndDelete returns a request that creates an object in a collection, and deletes it again.
func (n *tenant) createAndDelete(collection string, body object) request {
	return func(ctx context.Context) (e2e.Answer, error) {
		a, err := n.rest("POST", collection, body)(ctx)
		var created struct{ ID string }
		if err != nil || a.Status/100 != 2 || json.Unmarshal(a.Body, &created) != nil {
			return a, err
		}
		err = testkit.Poll(ctx, func() (err error) {
			if a, err = n.rest("DELETE", collection+"/"+created.ID, nil)(ctx); throttled(a) || a.Status == http.StatusServiceUnavailable {
				return fmt.Errorf("%v", a)
			}
			return err
		})
		return a, err
	}
}
