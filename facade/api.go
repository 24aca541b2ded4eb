// Package facade assembles the HTTP API of a node from the packages below it: the request path that all protocols share
// (middleware and service), and an adapter for each protocol (rest, sqs, sns, sts and keystone). Package console serves the web console.
package facade

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"

	"dms/facade/apierror"
	"dms/facade/aws"
	"dms/facade/keystone"
	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/facade/rest"
	"dms/facade/service"
	"dms/facade/service/confirm"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// Options are the dependencies, settings and limits of the API.
type Options struct {
	ports.Deps
	middleware.Config
}

// API serves the REST, admin, AWS and Keystone APIs and the console on one handler.
type API struct {
	service  *service.Service
	rest     *rest.Adapter
	keystone *keystone.Adapter
	handler  http.Handler
	drain    context.CancelFunc
}

// New validates the options and builds the API. It starts nothing.
func New(o Options) (*API, error) {
	if err := o.Complete(); err != nil {
		return nil, fmt.Errorf("facade: %w", err)
	}
	o.Log = o.Log.With(slog.String("component", "facade"))
	a, err := assemble(&o.Deps, o.Config)
	if err != nil {
		return nil, fmt.Errorf("facade: %w", err)
	}
	return a, nil
}

func assemble(deps *ports.Deps, config middleware.Config) (_ *API, err error) {
	s := &service.Service{Deps: deps}
	if s.Gate, err = middleware.New(deps, config, rest.Protocol{}); err != nil {
		return nil, err
	}
	if s.Confirmations, err = confirm.New(deps); err != nil {
		return nil, err
	}
	a := &API{service: s, keystone: keystone.New(s.Gate, deps)}
	s.Draining, a.drain = context.WithCancel(context.Background())
	if a.rest, err = rest.New(s); err != nil {
		return nil, err
	}
	router, err := a.newRouter()
	if err != nil {
		a.Close()
		return nil, err
	}
	a.handler = s.Gate.Wrap(router)
	return a, nil
}

func (a *API) Handler() http.Handler { return a.handler }

// Load returns the load of every request class.
func (a *API) Load() []middleware.Load { return a.service.Gate.Load() }

// Preload applies a definitions file before the API serves, without authentication or an audit record. It logs unapplied settings.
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
	a.service.Confirmations.Close()
}

// NewCompilers returns the compilers for the subscriptions that this API creates. The arguments are those of ports.Deps.
func NewCompilers(keys snstopic.SigningKeys, publicURL string, accounts sqsqueue.Accounts) (domain.SubscriptionCompiler, domain.EndpointCompiler) {
	messages := snstopic.Service{Keys: keys, PublicURL: publicURL, Accounts: accounts}
	return messages.Compile, func(group domain.GroupRef, attributes, topic map[string]string) (domain.Endpoint, error) {
		return messages.Endpoint(group, attributes, snstopic.TopicOf(domain.NewQueue{SQS: topic})), nil
	}
}

// Published returns the HTTP status and the error code with which the API reports an error.
func Published(err error) (status int, code string) {
	row, _ := apierror.Lookup(err)
	return row.Status, row.Text()
}

// Unavailable responds with 503 and the message why, in place of an API that has not started or must not serve.
func Unavailable(w http.ResponseWriter, r *http.Request, why string) {
	Reject(w, r, errcode.Errorf(errcode.Unavailable, "%s", why))
}

// Reject writes an error in the format that the request's client expects. It is for requests that do not reach the API.
func Reject(w http.ResponseWriter, r *http.Request, err error) {
	var protocol middleware.Protocol = rest.Protocol{}
	switch {
	case aws.Matches(r):
		protocol = &aws.Protocol{}
	case keystone.Matches(r):
		protocol = keystone.Protocol{}
	}
	middleware.Reject(w, r, protocol, err)
}
