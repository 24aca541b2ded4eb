package facade

import (
	"fmt"
	"strings"
	"testing"

	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/tenancy"
	"dms/tenancy/base/seal"

	"github.com/google/go-cmp/cmp"
)

func allRoutes(t *testing.T) []middleware.Route {
	t.Helper()
	a, err := assemble(&ports.Deps{TokenKeys: []seal.Key{{ID: 1, Secret: [32]byte{1}}}}, middleware.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	return a.routes()
}

func TestRouteTable(t *testing.T) {
	var b strings.Builder
	for _, rt := range allRoutes(t) {
		needs := map[tenancy.Permission]string{
			0: "public", tenancy.Observe: "observe", tenancy.Produce: "produce", tenancy.Consume: "consume", tenancy.Manage: "manage",
			tenancy.Operate: "operate", tenancy.Inspect: "inspect",
		}[rt.Needs]
		if rt.CallerOnly {
			needs = "caller"
		}
		fmt.Fprintf(&b, "%-6s %-68s %-8s %-6s %d\n", rt.Method, rt.Pattern, needs, rt.Class, rt.MaxBody)
	}
	golden(t, "routes.golden", b.String())
}

func TestEveryRouteHasOneAccessRule(t *testing.T) {
	for _, rt := range allRoutes(t) {
		if err := rt.Validate(); err != nil {
			t.Error(err)
		}
		if strings.Contains(rt.Pattern, "{project}") && rt.Public {
			t.Errorf("%s %s of a project is public", rt.Method, rt.Pattern)
		}
	}
	rt := allRoutes(t)[0]
	rt.Needs = 0
	if rt.Validate() == nil {
		t.Error("a route without permission is accepted")
	}
	rt.CallerOnly = true
	if err := rt.Validate(); err != nil {
		t.Error(err)
	}
	rt.Public = true
	if rt.Validate() == nil {
		t.Error("a public route that needs a caller is accepted")
	}
	rt.Needs, rt.Public, rt.CallerOnly = tenancy.Observe, true, false
	if rt.Validate() == nil {
		t.Error("a public route with a permission is accepted")
	}
}

func TestRoutesMatchOpenAPI(t *testing.T) {
	names, err := operationNames()
	if err != nil {
		t.Fatal(err)
	}
	described := make(map[string]bool)
	for route := range names {
		described[route] = true
	}
	served := make(map[string]bool)
	for _, rt := range allRoutes(t) {
		served[rt.Method+" "+rt.Pattern] = true
	}
	if diff := cmp.Diff(described, served); diff != "" {
		t.Errorf("routes (-described +served):\n%s", diff)
	}
}
