package aws

import (
	"dms/facade/internal/gate"
	"dms/facade/sqs"
)

func stsActions() map[string]action {
	return map[string]action{"GetCallerIdentity": {anyKey: true, handle: (*Adapter).getCallerIdentity}}
}

// getCallerIdentity describes an access key as an IAM user. Tools call it to validate credentials and to learn the account ID.
func (a *Adapter) getCallerIdentity(c *gate.Call, _ sqs.Request) (any, error) {
	return struct {
		ARN     string `xml:"Arn"`
		UserID  string `xml:"UserId"`
		Account string
	}{callerARN(c), c.Caller().Subject, sqs.Account(string(c.Project.ID))}, nil
}
