package service

import (
	"cmp"
	"context"
	"net/netip"
	"strings"

	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// enforcesPolicies is false if callers have no identities.
func (s *Service) enforcesPolicies() bool { return s.AnyCaller == nil }

func (s *Service) policySource(project tenancy.ProjectID, name string, stored map[string]string) policy.Source {
	return policy.SourceOf(project, s.Accounts.Of(project), name, stored)
}

// PolicyOf compiles the policy among the stored attributes of a queue or topic. It returns nil if none is enforced.
func (s *Service) PolicyOf(project tenancy.ProjectID, name string, stored map[string]string) *policy.Policy {
	if !s.enforcesPolicies() {
		return nil
	}
	return policy.Compile(s.policySource(project, name, stored))
}

// PolicyWarnings describes where the policy among the stored attributes does not have the effect that it states.
func (s *Service) PolicyWarnings(project tenancy.ProjectID, name string, stored map[string]string) []string {
	if !s.enforcesPolicies() && s.policySource(project, name, stored).Text != "" {
		return []string{"Policy is stored but not enforced, because callers have no identities with --any-credentials"}
	}
	return s.PolicyOf(project, name, stored).Warnings()
}

// ListedPolicy is PolicyOf for an existing queue or topic. It compiles nothing if the broker has the same policy.
func (s *Service) ListedPolicy(c *middleware.Call, q domain.Queue) *policy.Policy {
	source := s.policySource(c.Project.ID, q.Name, q.SQS)
	if source.Text == "" || !s.enforcesPolicies() {
		return nil
	}
	if p, err := s.Broker.Policy(c.Context(), q.Ref, policy.LastKnown); err == nil && p != nil && p.Source == source {
		return p
	}
	return policy.Compile(source)
}

// ListedWarnings is PolicyWarnings for an existing queue or topic.
func (s *Service) ListedWarnings(c *middleware.Call, q domain.Queue) []string {
	if !s.enforcesPolicies() {
		return s.PolicyWarnings(c.Project.ID, q.Name, q.SQS)
	}
	return s.ListedPolicy(c, q).Warnings()
}

// AcceptPolicy validates the policy that a request sets, and puts its grants into effect in next. old and next are the stored
// attributes of the named queue or topic before and after the request. ref has no queue while that is being created.
func (s *Service) AcceptPolicy(ctx context.Context, ref domain.QueueRef, name string, old, next map[string]string) error {
	project := ref.Project
	before, after := s.PolicyOf(project, name, old), s.PolicyOf(project, name, next)
	if err := after.Check(before); err != nil {
		return awserr.Errorf(awserr.InvalidAttributeValue, "Invalid value for the parameter Policy. Reason: %s.", err)
	}
	if !s.enforcesPolicies() || next == nil {
		return nil
	}
	if after != nil && strings.Contains(after.Text, ":"+hiddenName) {
		return awserr.Errorf(awserr.InvalidAttributeValue, "Invalid value for the parameter Policy. Reason: %s stands for a name that the key which read the policy may not see.", hiddenName)
	}
	caller, known := tenancy.FromContext(ctx)
	mayConsume := !known || ctx.Value(previewKey{}) != nil || caller.CanOnNamed(tenancy.Consume, project, string(ref.Queue), func() string { return name })
	var accounts []string
	for _, g := range after.Grants() {
		if g.Reveals() && !mayConsume {
			return errcode.Errorf(errcode.AccessDenied, `a policy that lets another project receive or subscribe requires the "consume" permission on the queue`)
		}
		accounts = append(accounts, g.Account)
	}
	grantees, err := s.projectsOf(ctx, accounts...)
	if edit, ok := ctx.Value(statementEditKey{}).(statementEdit); ok && err == nil {
		edit.keepBindings(before, grantees)
	}
	s.policySource(project, name, next).Confirm(next, grantees)
	return err
}

type previewKey struct{}

// ForPreview returns a context in which AcceptPolicy checks no permission. Its results must not be stored.
func ForPreview(ctx context.Context) context.Context {
	return context.WithValue(ctx, previewKey{}, true)
}

// A statementEdit marks the context of a change of single statements. Unlike setting the policy, it puts only the grants of one
// account into effect.
type statementEdit struct{ account string }

type statementEditKey struct{}

// keepBindings binds the other accounts of the previous policy to the projects that they had, or to none.
func (e statementEdit) keepBindings(before *policy.Policy, grantees map[string]tenancy.ProjectID) {
	for _, g := range before.Grants() {
		if g.Account != e.account && grantees[g.Account] != g.Project {
			delete(grantees, g.Account)
		}
	}
}

// EditPolicy replaces the policy of the call's queue or topic with the result of edit, which is called again after a concurrent
// change. The grants of account, which may be "", are in effect afterwards.
func (s *Service) EditPolicy(c *middleware.Call, account string, edit func(text string) (string, error)) error {
	q, _, err := s.Broker.SQSQueue(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	original := c.Request
	defer func() { c.Request = original }()
	c.Request = original.WithContext(context.WithValue(c.Context(), statementEditKey{}, statementEdit{account}))
	change := func(attributes map[string]string) (map[string]string, error) {
		text, err := edit(attributes[sqsqueue.Policy])
		return map[string]string{sqsqueue.Policy: text}, err
	}
	if q.IsTopic() {
		return s.UpdateTopic(c, func(t snstopic.Topic) (map[string]string, error) { return change(t.Attributes) })
	}
	return s.UpdateSQSQueue(c, func(a sqsqueue.Attributes) (sqsqueue.Attributes, error) { return change(a) })
}

// checkUpdate enforces the policy on a manager's change of attributes, which the gate admits. Only replacing the policy is exempt.
func (s *Service) checkUpdate(c *middleware.Call, changes map[string]string) error {
	if _, given := changes[sqsqueue.Policy]; given && len(changes) == 1 || !c.ManagesProject() {
		return nil
	}
	return c.Enforce(c.Queue.Queue, policy.Update)
}

// MayDescribe reports whether a listing may show the attributes of a queue or topic.
func (s *Service) MayDescribe(c *middleware.Call, q domain.Queue) bool {
	return c.ManagesProject() || !c.Denied(s.ListedPolicy(c, q), q.Ref.Queue, policy.Describe)
}

// EnforceMove enforces a queue's policy on a redrive or move task from it, with the actions that AWS requires. The caller must
// also enforce policy.Send on each destination.
func (s *Service) EnforceMove(c *middleware.Call, from domain.QueueID) error {
	return c.Enforce(from, policy.Named("StartMessageMoveTask"), policy.Action{Queue: "ReceiveMessage"}, policy.Action{Queue: "DeleteMessage"})
}

// MaxPolicyFact limits the texts that a caller passes to a policy, whose cost grows with their length.
const MaxPolicyFact = 2048

// A PolicyTest describes a request. Empty fields have the values of the call itself.
type PolicyTest struct {
	Action    string
	Account   string // of the principal or the source, if that is another project
	Principal string // an access key ID or PROVIDER/SUBJECT
	Roles     []tenancy.Role
	Source    string // the queue or topic that delivers, instead of a principal
	Address   netip.Addr
	Secure    *bool
	Endpoint  string // of a subscription: a URL, or the name of a queue
}

// A PolicyVerdict explains the decision on a PolicyTest.
type PolicyVerdict struct {
	policy.Decision
	Action, Principal string
	Steps             []policy.Step
}

// TestPolicy evaluates the current policy of the call's queue or topic. It does not consider permissions.
func (s *Service) TestPolicy(c *middleware.Call, t PolicyTest) (v PolicyVerdict, _ error) {
	q, _, err := s.Broker.CurrentSQSQueue(c.Context(), c.Queue)
	if err != nil {
		return v, err
	}
	source := s.policySource(c.Project.ID, q.Name, q.SQS)
	action, err := source.ParseAction(t.Action)
	if err != nil {
		return v, errcode.Errorf(errcode.BadManageBody, "action: %s", err)
	}
	r := s.testRequest(c, action, t)
	if r.Account != source.Account { // an unknown account stands for a project without a grant
		r.From = cmp.Or(s.Tenants.OfAccount(r.Account), tenancy.Control)
	}
	p := s.PolicyOf(c.Project.ID, q.Name, q.SQS)
	v = PolicyVerdict{Decision: p.Evaluate(&r), Action: source.ActionName(action), Principal: r.Principal(), Steps: p.Explain(&r)}
	for i, step := range v.Steps {
		v.Steps[i].Mismatch = s.MaskARNs(c, step.Mismatch)
	}
	return v, nil
}

func (s *Service) testRequest(c *middleware.Call, action policy.Action, t PolicyTest) policy.Request {
	account := cmp.Or(t.Account, s.Account(c))
	if t.Source != "" {
		r := policy.Delivery(account, t.Source, s.Now())
		r.Action = action
		return r
	}
	r := c.PolicyRequest(account, c.Queue.Queue, action)
	if t.Principal != "" || len(t.Roles) > 0 || account != s.Account(c) {
		r.ARNs, r.Session = nil, ""
	}
	if r.ARNs == nil && t.Principal == "" && len(t.Roles) == 0 {
		r.ARNs = []string{policy.RootARN(account)}
	}
	if t.Principal != "" {
		r.ARNs = append(r.ARNs, policy.UserARN(account, strings.TrimPrefix(t.Principal, policy.UserARN(account, ""))))
	}
	for _, role := range t.Roles {
		r.ARNs = append(r.ARNs, policy.RoleARN(account, string(role)))
	}
	if r.Address = cmp.Or(t.Address, r.Address); t.Secure != nil {
		r.Secure = *t.Secure
	}
	if strings.Contains(t.Endpoint, ":") {
		r.SetEndpoint(t.Endpoint)
	} else if t.Endpoint != "" {
		r.SetEndpoint(policy.ARN(account, t.Endpoint))
	}
	return r
}
