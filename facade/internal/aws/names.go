package aws

import (
	"cmp"
	"path"
	"strings"

	"dms/facade/internal/gate"
	"dms/facade/internal/sns"
	"dms/facade/sqs"
)

// account returns the account number of the call's project.
func (a *Adapter) account(c *gate.Call) string { return a.o.Accounts.Of(c.Project.ID) }

// QueueURL returns the URL of a queue in the call's project.
func (a *Adapter) QueueURL(c *gate.Call, name string) string {
	return sqs.URL(a.baseURL(c.Request), a.account(c), name)
}

// QueueARN returns a queue's ARN in the client's region.
func (a *Adapter) QueueARN(c *gate.Call, name string) string {
	return sqs.ARN(cmp.Or(sqs.Region(c.Request), a.o.Region), a.account(c), name)
}

// TopicARN names a topic in the client's region.
func (a *Adapter) TopicARN(c *gate.Call, name string) sns.ARN {
	return sns.ARN{Region: cmp.Or(sqs.Region(c.Request), a.o.Region), Account: a.account(c), Topic: name}
}

func (a *Adapter) callerARN(c *gate.Call) string {
	return "arn:aws:iam::" + a.account(c) + ":user/" + c.Caller().Subject
}

// ownsAccount reports whether an account number means the caller's project. Without verified credentials any number does,
// because test setups hard-code the number of their emulator.
func (a *Adapter) ownsAccount(c *gate.Call, account string) bool {
	return a.o.AnyCaller != nil || account == a.account(c)
}

// queueOfURL returns the name of the queue that a URL means in the caller's project.
func (a *Adapter) queueOfURL(c *gate.Call, queueURL string) (string, error) {
	if a.o.AnyCaller != nil {
		queueURL = path.Base(queueURL)
	}
	return sqs.QueueOf(a.account(c), queueURL)
}

// queueOfARN is queueOfURL for an ARN.
func (a *Adapter) queueOfARN(c *gate.Call, arn string) (name string, ok bool) {
	if parts := strings.SplitN(arn, ":", 6); len(parts) == 6 && a.ownsAccount(c, parts[4]) {
		return sqs.QueueOfARN(parts[4], arn)
	}
	return "", false
}
