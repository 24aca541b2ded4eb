package api

import (
	"encoding/json"
	"net/http"
	"testing"

	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

// retriedCreations repeats each request that would otherwise create a second object, through every node.
func retriedCreations(t *testing.T, c *nodetest.Cluster) {
	project := c.AccessKey(0).Project
	base := "/v2/" + string(project)
	token := c.Token(t, project, tenancy.Manager, tenancy.Operator)
	type created struct {
		ID, Secret string
		Key        madeKey `json:"access_key"`
	}
	post := func(node int, path, key, body string) (status int, out created) {
		t.Helper()
		status, _, response := send(t, c, node, "POST", path, body, func(r *http.Request) {
			r.Header.Set("X-Auth-Token", token)
			r.Header.Set("Idempotency-Key", key)
		})
		if err := json.Unmarshal([]byte(response), &out); err != nil {
			t.Fatalf("%s: %v", response, err)
		}
		return status, out
	}
	repeat := func(path, key, body string) created {
		t.Helper()
		wanted, first := post(0, path, key, body)
		if wanted/100 != 2 {
			t.Fatalf("%s: status %d", path, wanted)
		}
		for node := range nodetest.Size {
			if status, again := post(node, path, key, body); status != wanted || again != first {
				t.Errorf("%s through node %d: %d %+v, want %d %+v", path, node, status, again, wanted, first)
			}
		}
		return first
	}

	const projects, small = "/admin/v1/projects", `"limits": {"stored_bytes": 16777216}`
	if p := repeat(projects, "a", `{"name": "shop", "first_key": true, `+small+`}`); p.Key.Secret == "" {
		t.Error("the project has no first key")
	}
	const chosenID = `"id": "0123456789abcdef0123456789abcdef", `
	repeat(projects, "b", `{`+chosenID+small+`}`)
	for key, body := range map[string]string{
		"a": `{"name": "another", ` + small + `}`,
		"b": `{"first_key": true, ` + chosenID + small + `}`, // no retry yields a key that the first attempt did not ask for
		"c": `{` + chosenID + small + `}`,
	} {
		if status, _ := post(1, projects, key, body); status != http.StatusConflict {
			t.Errorf("%s with the key %s: status %d, want 409", body, key, status)
		}
	}

	repeat(base+"/alarms", "d", `{"name": "backlog", "metric": "available_messages", "comparison": ">", "threshold": 5}`)
	key := repeat(base+"/access-keys", "e", `{"roles": ["viewer"]}`)
	repeat(base+"/access-keys/"+key.ID+"/rotate", "f", `{}`)
	everywhere(t, c, "the secret from before a retried rotation", 200, base+"/queues", signedWith(t, madeKey{key.ID, key.Secret}))
}
