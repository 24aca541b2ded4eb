package api

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"dms/deploy/config"
	"dms/deploy/node"
	"dms/deploy/node/nodetest"
	"dms/tenancy"
	"dms/tenancy/base/testkit"
)

type adminProject struct {
	ID        tenancy.ProjectID
	AccessKey struct {
		ID, Secret string
		Roles      []string
	} `json:"access_key"`
	Usage *struct {
		Queues int
		Bytes  int64 `json:"stored_bytes"`
	}
}

func adminCaller(t *testing.T, c *nodetest.Cluster) *nodetest.Caller {
	admin := patient(nodetest.NewCaller(t, "", "", c.Token(t, c.AccessKey(0).Project, tenancy.Operator)))
	admin.Base = c.URL(t, 0) + "/admin/v1"
	return admin
}

func tenantCaller(t *testing.T, c *nodetest.Cluster, id tenancy.ProjectID) *nodetest.Caller {
	return patient(nodetest.NewCaller(t, c.URL(t, 0), id, c.Token(t, id, tenancy.Manager)))
}

// createTenants returns the last of n new projects.
func createTenants(admin *nodetest.Caller, n int) (last adminProject) {
	for range n {
		admin.Must(201, "POST", "/projects", `{"first_key":true}`, &last)
	}
	return last
}

func TestTenantsReserveNoSpace(t *testing.T) {
	t.Parallel()
	// The size limits of four audit streams add up to this limit.
	c := nodetest.Start(t, func(o *config.Config) { o.Disk.Limit = 256 << 20 })
	if err := node.Preflight(c.Config(0)); err != nil {
		t.Errorf("check of a running node: %v", err)
	}
	admin := adminCaller(t, c)
	p := createTenants(admin, 5)
	tenant := tenantCaller(t, c, p.ID)

	if key := p.AccessKey; key.Secret == "" || fmt.Sprint(key.Roles) != "[manager]" {
		t.Fatalf("first key: %+v", key)
	}
	for _, reader := range []*nodetest.Caller{admin, tenant} {
		var trail json.RawMessage
		reader.Must(200, "GET", "/audit", "", &trail)
		if !strings.Contains(string(trail), p.AccessKey.ID) || strings.Contains(string(trail), p.AccessKey.Secret) {
			t.Errorf("%s/audit must name the key without its secret: %s", reader.Base, trail)
		}
	}
	admin.Must(409, "POST", "/projects", fmt.Sprintf(`{"id":%q,"first_key":true}`, p.ID), nil)
	admin.Must(400, "PATCH", "/projects/"+string(p.ID), `{"first_key":true}`, nil)
	var keys struct{ Total int }
	if tenant.Must(200, "GET", "/access-keys", "", &keys); keys.Total != 1 {
		t.Errorf("the project has %d keys, want 1", keys.Total)
	}
	admin.Must(400, "POST", "/projects", `{"limits":{"stored_bytes":300000000}}`, nil)

	const size = 100_000
	queue, _ := tenant.CreateQueue()
	tenant.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"`+strings.Repeat("x", size)+`"}]}`, nil)
	testkit.Eventually(t, func() (string, bool) {
		var got struct {
			Quotas struct{ Storage struct{ Quota, Used int64 } }
		}
		tenant.Do("GET", "/quotas?include_storage=true", "", &got)
		admin.Must(200, "GET", "/projects/"+string(p.ID)+"?include_usage=true", "", &p)
		s := got.Quotas.Storage
		return fmt.Sprintf("%+v, %+v", s, p.Usage),
			s.Quota == 256<<20/10 && s.Used/size == 1 && p.Usage != nil && p.Usage.Queues == 1 && p.Usage.Bytes == s.Used
	})
}

func TestAConfiguredProjectThatDoesNotFitIsCreatedLater(t *testing.T) {
	t.Parallel()
	var log testkit.Buffer
	c := nodetest.StartLogged(t, slog.New(slog.NewTextHandler(&log, nil)), func(o *config.Config) {
		o.Tenants.Overcommit, o.Tenants.Limits.Stored, o.Tenants.AutoProvision = 1, 600<<20, false
	})
	testkit.Eventually(t, func() (string, bool) { return log.String(), strings.Contains(log.String(), "raise tenants.overcommit") })
	admin, second := adminCaller(t, c), "/projects/"+string(c.AccessKey(1).Project)
	admin.Must(404, "GET", second, "", nil)
	admin.Must(200, "PATCH", "/projects/"+string(c.AccessKey(0).Project), `{"limits":{"stored_bytes":1048576}}`, nil)
	testkit.Eventually(t, func() (string, bool) { return log.String(), admin.Do("GET", second, "", nil) == 200 })
}
