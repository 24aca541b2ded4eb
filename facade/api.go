package facade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"dms/facade/aws"
	"dms/facade/keystone"
	"dms/facade/middleware"
	"dms/facade/rest"
	"dms/facade/service/confirm"
	"dms/facade/sns"
	"dms/mapping/domain"
	"dms/tenancy"
)

// API serves the REST, admin, AWS and Keystone APIs and the console on one handler.
type API struct {
	gate          *middleware.Gate
	rest          *rest.Adapter
	aws           *aws.Adapter
	keystone      *keystone.Adapter
	confirmations *confirm.Service // nil if subscriptions over HTTP are disabled
	handler       http.Handler
	drain         context.CancelFunc
}

// New validates the options and builds the API. It starts nothing.
func New(o Options) (*API, error) {
	if err := o.checkRequired(); err != nil {
		return nil, fmt.Errorf("facade: %w", err)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Region, o.Domain = cmp.Or(o.Region, "local-1"), cmp.Or(o.Domain, "Default")
	o.Log = o.Log.With(slog.String("component", "facade"))
	a, err := assemble(o)
	if err != nil {
		return nil, fmt.Errorf("facade: %w", err)
	}
	return a, nil
}

func (o Options) checkRequired() error {
	for _, required := range []struct {
		name  string
		value any
	}{
		{"Queues", o.Queues}, {"Groups", o.Groups}, {"Messages", o.Messages}, {"Tags", o.Tags}, {"Workbench", o.Workbench},
		{"Projects", o.Projects}, {"Tokens", o.Tokens}, {"Audit", o.Audit}, {"Trail", o.Trail},
	} {
		if required.value == nil {
			return fmt.Errorf("option %s is missing", required.name)
		}
	}
	if o.Log == nil {
		return errors.New("option Log is missing")
	}
	return nil
}

// Handler returns the handler of the whole API.
func (a *API) Handler() http.Handler { return a.handler }

// Load returns the load of every request class.
func (a *API) Load() []Load {
	var all []Load
	for _, l := range a.gate.Load() {
		all = append(all, Load(l))
	}
	return all
}

// Preload applies a definitions file before the API serves requests, without authentication or an audit record. It logs the
// settings that were not applied.
func (a *API) Preload(ctx context.Context, project tenancy.Project, file []byte) error {
	return a.rest.Preload(ctx, project, file)
}

// Drain ends all event streams, and all long polls with the messages that they have. Later polls do not wait, and other requests
// are served as before. Call it before shutting down the server. It is idempotent.
func (a *API) Drain() { a.drain() }

// Close stops the background work and waits for it. No request may be running.
func (a *API) Close() {
	a.Drain()
	a.rest.Close()
	a.confirmations.Close()
}

// CompileSubscription is the domain.SubscriptionCompiler of NewCompilers without keys, so it rejects SignMessages for queues.
func CompileSubscription(group domain.GroupRef, topic domain.Mode, attributes map[string]string) (domain.Subscription, error) {
	return sns.Service{}.Compile(group, topic, attributes)
}
