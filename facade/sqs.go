package facade

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"dms/facade/sqs"
	"dms/mapping/dms"
	"dms/tenancy"
)

// The endpoint for clients of Amazon SQS. Package sqs knows what they send and expect.

// sqsOperation is one action of SQS.
type sqsOperation struct {
	needs  tenancy.Permission
	anyKey bool // needs no permission
	class  class
	stores bool // needs room on the disks
	handle sqsHandler
	// looksUp lets a caller without the permission run the action with Observe instead. The handler must then change nothing.
	looksUp bool
}

// sqsHandler carries out an action. It returns the answer, or has written it itself.
type sqsHandler func(*API, *call) (any, error)

// written is the result of a handler that has answered.
type written struct{}

func sqsOperations() map[string]sqsOperation {
	return map[string]sqsOperation{
		"CreateQueue":                {needs: tenancy.Manage, stores: true, handle: decoded((*API).createSQSQueue)},
		"GetQueueUrl":                {needs: tenancy.Observe, handle: decoded((*API).getSQSQueueURL)},
		"ListQueues":                 {needs: tenancy.Observe, handle: decoded((*API).listSQSQueues)},
		"DeleteQueue":                {needs: tenancy.Manage, handle: aboutQueue((*API).deleteSQSQueue)},
		"GetQueueAttributes":         {needs: tenancy.Observe, handle: aboutQueue((*API).getSQSAttributes)},
		"SetQueueAttributes":         {needs: tenancy.Manage, handle: aboutQueue((*API).setSQSAttributes)},
		"PurgeQueue":                 {needs: tenancy.Manage, handle: aboutQueue((*API).purgeSQSQueue)},
		"TagQueue":                   {needs: tenancy.Manage, handle: aboutQueue((*API).tagSQSQueue)},
		"UntagQueue":                 {needs: tenancy.Manage, handle: aboutQueue((*API).untagSQSQueue)},
		"ListQueueTags":              {needs: tenancy.Observe, handle: aboutQueue((*API).listSQSTags)},
		"AddPermission":              {needs: tenancy.Manage, handle: aboutQueue((*API).addSQSPermission)},
		"RemovePermission":           {needs: tenancy.Manage, handle: aboutQueue((*API).removeSQSPermission)},
		"ListDeadLetterSourceQueues": {needs: tenancy.Observe, handle: aboutQueue((*API).listSQSSources)},
		"StartMessageMoveTask":       {needs: tenancy.Manage, stores: true, handle: decoded((*API).startSQSMove)},
		"ListMessageMoveTasks":       {needs: tenancy.Observe, handle: decoded((*API).listSQSMoves)},
		"CancelMessageMoveTask":      {needs: tenancy.Manage, handle: decoded((*API).cancelSQSMove)},

		"SendMessage":                  {needs: tenancy.Produce, class: sends, stores: true, handle: aboutQueue((*API).sendSQSMessage)},
		"SendMessageBatch":             {needs: tenancy.Produce, class: sends, stores: true, handle: aboutQueue((*API).sendSQSBatch)},
		"ReceiveMessage":               {needs: tenancy.Consume, class: polls, handle: aboutQueue((*API).receiveSQS)},
		"DeleteMessage":                {needs: tenancy.Consume, class: acks, handle: aboutQueue((*API).deleteSQSMessage)},
		"DeleteMessageBatch":           {needs: tenancy.Consume, class: acks, handle: aboutQueue((*API).deleteSQSBatch)},
		"ChangeMessageVisibility":      {needs: tenancy.Consume, class: acks, handle: aboutQueue((*API).changeSQSVisibility)},
		"ChangeMessageVisibilityBatch": {needs: tenancy.Consume, class: acks, handle: aboutQueue((*API).changeSQSVisibilities)},
	}
}

// sqsBody is the largest request: a batch of 1 MiB, of which a client may write each byte as three.
const sqsBody = 3<<20 + 64<<10

// The audited actions of requests that are rejected before their action is known.
const (
	unknownSQSAction = "SQSRequest"
	unknownSNSAction = "SNSRequest"
)

var sqsQueuePath = regexp.MustCompile(`^/[0-9]{12}/[^/]+/?$`)

// isSQS reports whether a request comes from an SQS client: no other route has these URLs.
func isSQS(r *http.Request) bool {
	return sqsQueuePath.MatchString(r.URL.Path) || r.URL.Path == "/" && (r.Method == http.MethodPost || r.URL.Query().Has("Action"))
}

// passSQS is the middleware that takes these requests out.
func (a *API) passSQS(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if a.o.SQS == nil || !isSQS(r) && !a.isEmulatorURL(r) {
			next.ServeHTTP(w, r)
			return
		}
		ev := eventOf(r.Context())
		ev.sqs, ev.action = true, unknownSQSAction
		if sqs.SigningService(r) == "sns" { // the body, which has the version, is parsed only after authentication
			ev.action, ev.version = unknownSNSAction, sqs.SNSVersion
		}
		if claimed := sqs.ClaimedAction(r); a.sqs[claimed].handle != nil || a.services[sqs.SNSVersion][claimed].handle != nil {
			ev.action = claimed
		}
		if ev.route = "/"; r.URL.Path != "/" {
			ev.route = "/{account}/{queue}"
		}
		c := &call{route: route{method: http.MethodPost, pattern: ev.route, body: sqsBody}, w: w, r: r, sqs: sqs.Request{JSON: sqs.IsJSON(r)}}
		if err := a.runSQS(c); err != nil {
			a.reject(c, r, err)
		}
	})
}

// runSQS carries out a c.sqs. What it asks for is known only when its body was read, which is after its signature was checked.
func (a *API) runSQS(c *call) error {
	if err := a.checkFailures(c); err != nil {
		return err
	}
	if c.r.Method == http.MethodGet && !c.r.URL.Query().Has("Action") {
		return sqs.ErrUnknownOperation // a queue's URL in a browser
	}
	caller, err := a.sqsCaller(c)
	if err != nil {
		return err
	}
	c.noteCaller(caller)
	if c.sqs, err = sqs.Read(c.r, c.body); err != nil {
		return err
	}
	action := c.sqs.Action
	ev := eventOf(c.ctx())
	ev.version = c.sqs.Version
	operation, ok := a.awsOperation(c.sqs)
	if !ok || !c.sqs.JSON && c.sqs.Path != "" && (action == "CreateQueue" || action == "ListQueues") {
		return c.sqs.Unknown()
	}
	ev.action = action
	if project, _ := onlyProject(caller); operation.looksUp && !caller.Can(operation.needs, project) {
		operation.needs = tenancy.Observe
	}
	ev.uses = operation.class != admin
	c.route.needs, c.route.class, c.route.stores, c.route.action = operation.needs, operation.class, operation.stores, action
	c.route.limited = action != "CreateQueue" // the queue is looked up, and checked, later
	c.route.handler = func(a *API, c *call) error {
		result, err := operation.handle(a, c)
		if own, ok := errors.AsType[*sqs.Error](err); ok {
			return dms.Wrap(dms.BadRequest, own) // which is recorded and counted like others
		}
		if _, done := result.(written); err != nil || done {
			return err
		}
		return c.sqs.Write(c.w, result, ev.requestID)
	}
	if err := a.authoriseSQS(c, caller, operation.anyKey); err != nil {
		return err
	}
	return a.carryOut(c)
}

// sqsCaller finds out who calls, and reads the body.
func (a *API) sqsCaller(c *call) (tenancy.Identity, error) {
	switch {
	case a.o.AnyCaller != nil:
		caller, err := a.anyCaller(c.r)
		if err != nil {
			return caller, err
		}
		c.signed = true
		return caller, a.readBodyFirst(c)
	case c.r.Header.Get("Authorization") == "" && !c.r.URL.Query().Has("X-Amz-Signature"):
		return tenancy.Identity{}, &dms.Error{Code: dms.TokenMissing}
	}
	return a.verifySignature(c)
}

// authoriseSQS is authorise for a caller whose access key says which project is meant.
func (a *API) authoriseSQS(c *call, caller tenancy.Identity, anyKey bool) (err error) {
	ctx, cancel := context.WithTimeout(c.ctx(), authTimeout)
	defer cancel()
	id, only := onlyProject(caller)
	if !only {
		return &dms.Error{Code: dms.AccessDenied}
	}
	ev := eventOf(c.ctx())
	ev.project, ev.member = id, true
	if err := a.checkRate(c, id); err != nil {
		return err
	}
	if !anyKey && !caller.Can(c.route.needs, id) {
		if c.limited = caller.Limited(id); !c.limited {
			return &dms.Error{Code: dms.AccessDenied}
		}
	}
	if c.project, err = a.admit(ctx, id, caller.Grants[id].Name); err != nil {
		ev.member = false
		return err
	}
	return checkBound(c.project, caller, c.signed)
}

// decoded is the handler of an action with these members.
func decoded[In any](handle func(*API, *call, In) (any, error)) sqsHandler {
	return func(a *API, c *call) (any, error) {
		var in In
		if err := c.sqs.Decode(&in); err != nil {
			return nil, err
		}
		return handle(a, c, in)
	}
}

// aboutQueue is the handler of an action that needs a queue, which is c.queue then.
func aboutQueue[In interface{ URL() string }](handle func(*API, *call, In) (any, error)) sqsHandler {
	return decoded(func(a *API, c *call, in In) (any, error) {
		url := cmp.Or(in.URL(), c.sqs.Path)
		if url == "" {
			return nil, sqs.Errorf(sqs.MissingParameter, "The request must contain the parameter QueueUrl.")
		}
		name, err := a.queueOfURL(c, url)
		if err != nil {
			return nil, err
		}
		// A name may have been given to another queue since this node has looked for it.
		request := c.r
		for sure := false; ; sure = true {
			c.r = request // a poll leaves a cancelled context behind
			if err := a.findSQSQueue(c, name, sure); err != nil {
				return nil, err
			}
			result, err := handle(a, c, in)
			if sure || !isCode(err, dms.QueueNotFound) {
				return result, err
			}
		}
	})
}

// findSQSQueue is findQueue for SQS clients, which cannot reach topics.
func (a *API) findSQSQueue(c *call, name string, sure bool) error {
	if strings.HasPrefix(name, dms.TopicPrefix) {
		return &dms.Error{Code: dms.QueueNotFound}
	}
	return a.findQueue(c, name, sure)
}

// findQueue sets c.queue to the queue with this name, if the caller may use it.
func (a *API) findQueue(c *call, name string, sure bool) error {
	ref, err := a.o.SQS.QueueNamed(c.ctx(), c.project.ID, name, sure)
	if err != nil {
		return err
	}
	if _, err := c.queueID(string(ref.Queue)); err != nil {
		return err
	}
	c.queue = ref
	eventOf(c.ctx()).object.Queue = string(ref.Queue)
	return nil
}

// writeSQS answers with an error as SQS clients read it.
func (t errorTable) writeSQS(w http.ResponseWriter, r *http.Request, err error) {
	own, ev := t.forSQS(err), eventOf(r.Context())
	if ev.version == sqs.SNSVersion {
		own = t.forSNS(err)
	}
	row, _ := t.lookup(err)
	ev.code, ev.cause, ev.gone = own.Code, cause(err), r.Context().Err() != nil
	ev.guessed = row.status == http.StatusUnauthorized
	if own.Status == http.StatusServiceUnavailable {
		setErrorHeaders(w.Header(), own.Status)
	}
	_ = sqs.Request{JSON: sqs.IsJSON(r), Action: ev.action, Version: ev.version}.WriteError(w, own, ev.requestID) // the client may be gone
}

// forSQS is an error as SQS clients know it.
func (t errorTable) forSQS(err error) *sqs.Error {
	if own, ok := errors.AsType[*sqs.Error](err); ok {
		return own
	}
	row, sentence := t.lookup(err)
	kind := sqsKind(row.code, err)
	if kind == sqs.QueueDoesNotExist {
		return sqs.ErrNoQueue
	}
	return &sqs.Error{Kind: kind, Message: sentence}
}

// sqsKind is the kind of an error of the service.
func sqsKind(code dms.Code, err error) sqs.Kind {
	switch code {
	case dms.QueueNotFound, dms.GroupNotFound:
		return sqs.QueueDoesNotExist
	case dms.QueueExists:
		return sqs.QueueNameExists
	case dms.HandleOfOther:
		return sqs.ReceiptHandleIsInvalid
	case dms.QuotaExceeded, dms.TooManyGroups, dms.ConsumeFailed:
		return sqs.OverLimit
	case dms.TooManyRequests:
		return sqs.RequestThrottled
	case dms.Unavailable:
		return sqs.ServiceUnavailable
	case dms.Internal:
		return sqs.InternalError
	case dms.TokenMissing:
		return sqs.MissingAuthenticationToken
	case dms.SignatureBad:
		return sqs.SignatureKind(err)
	case dms.AccessDenied, dms.ProjectMismatch, dms.TokenInvalid:
		return sqs.AccessDenied
	}
	return sqs.InvalidParameterValue
}
