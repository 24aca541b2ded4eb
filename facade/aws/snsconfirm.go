package aws

import (
	"context"
	"net/http"
	"time"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/sns"
	"dms/facade/sqs"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// The requests that the endpoint of an HTTP subscription makes.

const confirmAction = "ConfirmSubscription"

// endpointCaller is the actor of a confirmation without credentials.
var endpointCaller = tenancy.Identity{Issuer: "sns", Subject: "subscription-endpoint"}

var errConfirmationToken = sns.Invalid("Token", "the token is invalid or has expired, or its subscription was deleted; subscribe again")

func (a *Adapter) openToken(in sns.Form) (domain.GroupRef, bool) {
	if a.o.Confirmations == nil {
		return domain.GroupRef{}, false
	}
	return a.o.Confirmations.OpenToken(in.Get("Token"))
}

func wantsAuthentication(in sns.Form) bool { return in.Get("AuthenticateOnUnsubscribe") == "true" }

// confirmSubscription serves a signed request. As in SNS, a missing topic is an invalid parameter.
func confirmSubscription(a *Adapter, c *middleware.Call, request sqs.Request) (any, error) {
	result, err := withTopic(func(a *Adapter, c *middleware.Call, in snsRequest) (any, error) {
		group, valid := a.openToken(in.Form)
		if !valid || group.QueueRef != c.Queue {
			return nil, errConfirmationToken
		}
		c.Group = group
		return sns.SubscribeResult{SubscriptionArn: sns.SubscriptionARN(in.topic.String(), group.Group)}, a.confirm(c, wantsAuthentication(in.Form))
	})(a, c, request)
	if apierror.Is(err, errcode.QueueNotFound) {
		return nil, sns.Invalid("TopicArn", "Topic does not exist")
	}
	return result, err
}

// runConfirmation serves a request without a signature, such as a GET of SubscribeURL. The token alone selects the subscription.
// A valid token passes the failure limit of its address: it cannot be guessed, and checking it needs no I/O.
func (a *Adapter) runConfirmation(c *middleware.Call, request sqs.Request) error {
	in := sns.NewForm(request.Form())
	c.Info.Action = confirmAction
	group, valid := a.openToken(in)
	switch {
	case !valid:
		return errcode.Wrap(errcode.TokenInvalid, errConfirmationToken) // which counts as an authentication failure
	case wantsAuthentication(in):
		return errcode.Errorf(errcode.AccessDenied, "AuthenticateOnUnsubscribe requires a signed request")
	}
	if err := a.gate.AdmitLink(c, endpointCaller, group.Project); err != nil {
		return err
	}
	c.Queue, c.Group = group.QueueRef, group
	c.Route.Action, c.Route.Public = confirmAction, false
	c.Route.Handler = func(c *middleware.Call) error {
		s, err := a.currentSubscription(c)
		if err != nil {
			return missingAsInvalidToken(err)
		}
		result := sns.SubscribeResult{SubscriptionArn: s.InAccount(a.account(c)).ARN(group.Group)}
		if !s.Pending() { // repeating a token must not fill the audit trail
			return request.Write(c.Writer, result, c.Info.RequestID)
		}
		confirm := action{handle: func(a *Adapter, c *middleware.Call, _ sqs.Request) (any, error) { return result, a.confirm(c, false) }}
		return a.gate.RunAudited(c, func(c *middleware.Call) error { return a.respond(c, confirm, request) })
	}
	return a.gate.Execute(c)
}

// confirm starts the subscription c.Group. UpdateGroup first lets it skip the messages that were published while it was pending.
func (a *Adapter) confirm(c *middleware.Call, authenticated bool) error {
	c.RecordObject(c.Queue.Queue, c.Group.Group)
	g, err := a.o.Targets.UpdateGroup(c.Context(), c.Group, func(r *domain.Routing) error {
		s := sns.SubscriptionOf(*r)
		if !s.IsHTTP() || s.Expired(a.o.Now()) {
			return errConfirmationToken
		}
		r.Target.SNS = s.Confirmed(authenticated)
		return nil
	})
	if err == nil {
		a.recordEndpoint(c, sns.SubscriptionOf(g.Routing))
	}
	return missingAsInvalidToken(err)
}

func missingAsInvalidToken(err error) error {
	if apierror.Is(err, errcode.GroupNotFound) || apierror.Is(err, errcode.QueueNotFound) {
		return errcode.Wrap(errcode.BadRequest, errConfirmationToken)
	}
	return err
}

// certificateTimeout limits the lookup of a signing certificate that is not cached.
const certificateTimeout = 10 * time.Second

// serveCertificate serves a SigningCertURL, which needs no credentials. It reports whether the request is for one.
func (a *Adapter) serveCertificate(w http.ResponseWriter, r *http.Request) bool {
	id := sns.CertificateID(r.URL.Path)
	if id == "" || a.o.Confirmations == nil || r.Method != http.MethodGet && r.Method != http.MethodHead {
		return false
	}
	rt := middleware.Route{Method: http.MethodGet, Pattern: sns.CertificatePattern, Action: "getSigningCertificate", Public: true, MaxBody: middleware.NoBody}
	a.gate.Serve(w, r, rt, func(c *middleware.Call) error {
		ctx, cancel := context.WithTimeout(c.Context(), certificateTimeout)
		defer cancel()
		pem, err := a.o.Confirmations.Certificate(ctx, id)
		switch {
		case err != nil:
			return apierror.Unavailable(err)
		case pem == nil:
			return &errcode.Error{Code: errcode.NoSuchRoute}
		}
		w.Header().Set("Content-Type", "application/x-pem-file")
		_, _ = w.Write(pem) // the client may have disconnected
		return nil
	})
	return true
}
