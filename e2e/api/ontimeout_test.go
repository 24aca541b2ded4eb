package api

import wire "dms/facade/api"

// testReleaseOnTimeout lets the only attempt of a message time out, first as a release and then as a failure.
func (a twoAPIs) testReleaseOnTimeout() {
	var queue struct{ ID string }
	a.rest.Must(201, "POST", "/queues", `{"name": "looked-at", "redrive_policy": "enable", "max_consume_count": 1}`, &queue)
	var created struct{ Groups []struct{ ID string } }
	a.rest.Must(201, "POST", "/queues/"+queue.ID+"/groups", `{"groups": [{"name": "g"}]}`, &created)
	a.rest.Must(201, "POST", "/queues/"+queue.ID+"/messages", `{"messages": [{"body": "x"}]}`, nil)
	group := "/queues/" + queue.ID + "/groups/" + created.Groups[0].ID
	for _, request := range []string{"/messages?on_timeout=release&", "/messages?on_timeout=release&", "/messages?", "/deadletters?"} {
		var got []wire.Delivery
		a.rest.Must(200, "GET", group+request+"ack_wait=1&time_wait=30&include=meta", "", &got)
		a.equal("messages of "+request, len(got), 1)
		a.equal("deliveries", got[0].Meta.Deliveries, 1)
	}
}
