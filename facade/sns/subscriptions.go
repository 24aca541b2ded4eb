package sns

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"

	"dms/facade/apierror"
	"dms/facade/aws"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/facade/service/snstopic"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

func (a adapter) subscribe(c *middleware.Call, in request) (any, error) {
	endpoint, badEndpoint := in.Endpoint()
	attributes, badAttributes := in.Attributes()
	if err := cmp.Or(badEndpoint, badAttributes); err != nil {
		return nil, err
	}
	g, err := a.svc.Subscribe(c, service.NewSubscription{Endpoint: endpoint, Attributes: attributes})
	if snstopic.SubscriptionOf(g.Routing).Pending() && !strings.EqualFold(in.Get("ReturnSubscriptionArn"), "true") {
		return SubscribeResult{SubscriptionArn: "pending confirmation"}, err
	}
	return SubscribeResult{SubscriptionArn: snstopic.SubscriptionARN(in.topic.String(), g.Ref.Group)}, err
}

func (a adapter) unsubscribe(c *middleware.Call, _ request) (any, error) {
	return nil, a.svc.Unsubscribe(c)
}

func (a adapter) getSubscriptionAttributes(c *middleware.Call, in request) (any, error) {
	g, err := a.svc.Subscription(c)
	s := snstopic.SubscriptionOf(g.Routing).InAccount(in.topic.Account)
	var topic snstopic.Topic
	if err == nil && s.IsHTTP() {
		topic, err = a.svc.Topic(c)
	}
	return newAttributesResult(a.svc.MaskSubscription(c, c.Queue.Queue, s).Describe(in.topic, topic, c.Group.Group)), err
}

func (a adapter) setSubscriptionAttributes(c *middleware.Call, in request) (any, error) {
	_, err := a.svc.UpdateSubscription(c, in.Attribute())
	return nil, err
}

func (a adapter) listSubscriptions(c *middleware.Call, in request) (any, error) {
	start, err := in.PageStart()
	if err != nil {
		return nil, err
	}
	firstTopic, _, _ := strings.Cut(start, " ")
	topics, err := a.svc.Topics(c, firstTopic, service.Unlimited) // any of them may have no subscriptions
	if err != nil {
		return nil, err
	}
	return a.subscriptionPage(c, in, topics)
}

func (a adapter) listTopicSubscriptions(c *middleware.Call, in request) (any, error) {
	return a.subscriptionPage(c, in, []domain.Queue{{Ref: c.Queue, NewQueue: domain.NewQueue{Name: in.topic.Topic}}})
}

// subscriptionPage returns one page of the subscriptions of some topics, sorted by topic name and group name.
func (a adapter) subscriptionPage(c *middleware.Call, in request, topics []domain.Queue) (list SubscriptionList, err error) {
	start, err := in.PageStart()
	if err != nil {
		return list, err
	}
	firstTopic, firstGroup, _ := strings.Cut(start, " ")
	for _, q := range topics {
		name := topicName(q)
		if name < firstTopic {
			continue
		}
		groups, err := a.svc.Subscriptions(c, q.Ref)
		if err != nil && !apierror.Is(err, errcode.QueueNotFound) {
			return list, err
		}
		arn := a.svc.TopicARN(c, name)
		for _, g := range groups {
			if len(list.Subscriptions.Members) == PageSize {
				list.NextToken = NextToken(name + " " + g.Name)
				return list, nil
			}
			if name > firstTopic || g.Name >= firstGroup {
				list.Subscriptions.Add(a.listedSubscription(c, arn, g))
			}
		}
	}
	return list, nil
}

func (a adapter) listedSubscription(c *middleware.Call, topic snstopic.ARN, g domain.Group) ListedSubscription {
	s := snstopic.SubscriptionOf(g.Routing).InAccount(topic.Account)
	listed := ListedSubscription{
		SubscriptionArn: snstopic.SubscriptionARN(topic.String(), g.Ref.Group), TopicArn: topic.String(), Owner: cmp.Or(s[snstopic.Owner], topic.Account),
		Protocol: s.Protocol(), Endpoint: a.svc.MaskEndpoint(c, g.Ref.Queue, s),
	}
	if s.Pending() {
		listed.SubscriptionArn = "PendingConfirmation"
	}
	return listed
}

const confirmAction = "ConfirmSubscription"

// endpointCaller is the actor of a confirmation without credentials.
var endpointCaller = tenancy.Identity{Issuer: "sns", Subject: "subscription-endpoint"}

var errConfirmationToken = awserr.Invalid("Token", "the token is invalid or has expired, or its subscription was deleted; subscribe again")

func wantsAuthentication(in form) bool { return in.Get("AuthenticateOnUnsubscribe") == "true" }

// confirmSubscription serves a signed request. As in SNS, a missing topic is an invalid parameter.
func (a adapter) confirmSubscription(c *middleware.Call, r aws.Request) (any, error) {
	result, err := a.withTopic(func(c *middleware.Call, in request) (any, error) {
		group, valid := a.svc.Confirmations.OpenToken(in.Get("Token"))
		if !valid || group.QueueRef != c.Queue {
			return nil, errConfirmationToken
		}
		c.Group = group
		result := SubscribeResult{SubscriptionArn: snstopic.SubscriptionARN(in.topic.String(), group.Group)}
		return result, missingAsInvalidToken(a.svc.ConfirmSubscription(c, wantsAuthentication(in.form)))
	})(c, r)
	if apierror.Is(err, errcode.QueueNotFound) {
		return nil, awserr.Invalid("TopicArn", "Topic does not exist")
	}
	return result, err
}

// confirmUnsigned serves a request without a signature, such as a GET of SubscribeURL. The token alone selects the subscription.
// A valid token passes the failure limit of its address: it cannot be guessed, and checking it needs no I/O.
func (a adapter) confirmUnsigned(c *middleware.Call, r aws.Request) error {
	in := newForm(r.Form)
	c.Info.Action = confirmAction
	group, valid := a.svc.Confirmations.OpenToken(in.Get("Token"))
	switch {
	case !valid:
		return errcode.Wrap(errcode.TokenInvalid, errConfirmationToken) // which counts as an authentication failure
	case wantsAuthentication(in):
		return errcode.Errorf(errcode.AccessDenied, "AuthenticateOnUnsubscribe requires a signed request")
	}
	if err := a.svc.Gate.AdmitLink(c, endpointCaller, group.Project); err != nil {
		return err
	}
	c.Queue, c.Group = group.QueueRef, group
	c.Route.Action, c.Route.Public = confirmAction, false
	c.Route.Handler = func(c *middleware.Call) error {
		g, err := a.svc.Subscription(c)
		if err != nil {
			return missingAsInvalidToken(err)
		}
		s := snstopic.SubscriptionOf(g.Routing)
		result := SubscribeResult{SubscriptionArn: s.InAccount(a.svc.Account(c)).ARN(group.Group)}
		if !s.Pending() { // repeating a token must not fill the audit trail
			return r.Write(c.Writer, result, c.Info.RequestID)
		}
		confirm := func(c *middleware.Call, _ aws.Request) (any, error) {
			return result, missingAsInvalidToken(a.svc.ConfirmSubscription(c, false))
		}
		return a.svc.Gate.RunAudited(c, func(c *middleware.Call) error { return aws.Respond(c, r, confirm) })
	}
	return a.svc.Gate.Execute(c)
}

func missingAsInvalidToken(err error) error {
	if apierror.Is(err, errcode.GroupNotFound) || apierror.Is(err, errcode.QueueNotFound) {
		return errConfirmationToken
	}
	return err
}

// certificateTimeout limits the lookup of a signing certificate that is not cached.
const certificateTimeout = 10 * time.Second

// Certificates returns middleware that serves each SigningCertURL, which needs no credentials.
func Certificates(s *service.Service) func(http.Handler) http.Handler {
	rt := middleware.Route{Method: http.MethodGet, Pattern: snstopic.CertificatePattern, Action: "getSigningCertificate", Public: true, MaxBody: middleware.NoBody}
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if id := snstopic.CertificateID(r.URL.Path); id != "" && (r.Method == http.MethodGet || r.Method == http.MethodHead) {
				s.Gate.Serve(w, r, rt, func(c *middleware.Call) error { return serveCertificate(c, s.SigningKeys, id) })
			} else {
				next.ServeHTTP(w, r)
			}
		})
	}
}

func serveCertificate(c *middleware.Call, keys snstopic.SigningKeys, id string) error {
	ctx, cancel := context.WithTimeout(c.Context(), certificateTimeout)
	defer cancel()
	pem, err := keys.Certificate(ctx, id)
	switch {
	case err != nil:
		return apierror.Unavailable(err)
	case pem == nil:
		return &errcode.Error{Code: errcode.NoSuchRoute}
	}
	c.Writer.Header().Set("Content-Type", "application/x-pem-file")
	_, _ = c.Writer.Write(pem) // the client may have disconnected
	return nil
}
