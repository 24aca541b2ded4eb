package aws

import (
	"cmp"
	"maps"
	"math"
	"path"
	"slices"
	"strings"

	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/facade/sns"
	"dms/facade/sqs"
	"dms/mapping/domain"
)

// account returns the account number of the call's project.
func (a *Adapter) account(c *middleware.Call) string { return a.o.Accounts.Of(c.Project.ID) }

// QueueURL returns the URL of a queue in the call's project.
func (a *Adapter) QueueURL(c *middleware.Call, name string) string {
	return sqs.URL(a.baseURL(c.Request), a.account(c), name)
}

// QueueARN returns a queue's ARN in the client's region.
func (a *Adapter) QueueARN(c *middleware.Call, name string) string {
	return sqs.ARN(cmp.Or(sqs.Region(c.Request), a.o.Region), a.account(c), name)
}

// TopicARN names a topic in the client's region.
func (a *Adapter) TopicARN(c *middleware.Call, name string) sns.ARN {
	return sns.ARN{Region: cmp.Or(sqs.Region(c.Request), a.o.Region), Account: a.account(c), Topic: name}
}

func (a *Adapter) callerARN(c *middleware.Call) string {
	return "arn:aws:iam::" + a.account(c) + ":user/" + c.Caller().Subject
}

// ownsAccount reports whether an account number means the caller's project. Without verified credentials any number does,
// because test setups hard-code the number of their emulator.
func (a *Adapter) ownsAccount(c *middleware.Call, account string) bool {
	return a.o.AnyCaller != nil || account == a.account(c)
}

// inOwnAccount prepares attributes for a comparison. If any account number means the caller's project, it puts the project's own
// number into the redrive policies.
func (a *Adapter) inOwnAccount(c *middleware.Call, attributes map[string]string) map[string]string {
	if a.o.AnyCaller == nil {
		return attributes
	}
	own := maps.Clone(attributes)
	for _, name := range []string{sqs.RedrivePolicy, sqs.RedriveAllowPolicy} {
		if policy, ok := own[name]; ok {
			own[name] = sqs.InAccount(policy, a.account(c))
		}
	}
	return own
}

// queueOfURL returns the name of the queue that a URL means in the caller's project.
func (a *Adapter) queueOfURL(c *middleware.Call, queueURL string) (string, error) {
	if a.o.AnyCaller != nil {
		queueURL = path.Base(queueURL)
	}
	return sqs.QueueOf(a.account(c), queueURL)
}

// queueOfARN is queueOfURL for an ARN.
func (a *Adapter) queueOfARN(c *middleware.Call, arn string) (name string, ok bool) {
	if parts := strings.SplitN(arn, ":", 6); len(parts) == 6 && a.ownsAccount(c, parts[4]) {
		return sqs.QueueOfARN(parts[4], arn)
	}
	return "", false
}

const unlimited = math.MaxInt

// selectQueues returns the first queues of the caller's project by name that wanted accepts, at most limit of them.
func (a *Adapter) selectQueues(c *middleware.Call, limit int, wanted func(id domain.QueueID, name string) bool) ([]domain.Queue, error) {
	if selector, ok := a.o.Queues.(ports.QueueSelector); ok {
		return selector.SelectQueues(c.Context(), c.Project.ID, limit, wanted)
	}
	queues, err := a.o.Queues.Queues(c.Context(), c.Project.ID)
	queues = slices.DeleteFunc(queues, func(q domain.Queue) bool { return !wanted(q.Ref.Queue, q.Name) })
	slices.SortFunc(queues, func(a, b domain.Queue) int { return strings.Compare(a.Name, b.Name) })
	return queues[:min(limit, len(queues))], err
}

func isTopicName(name string) bool { return strings.HasPrefix(name, domain.TopicPrefix) }
