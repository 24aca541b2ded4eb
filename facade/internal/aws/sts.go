package aws

import (
	"dms/facade/internal/gate"
	"dms/facade/sqs"
)

func stsActions() map[string]action {
	return map[string]action{
		"GetCallerIdentity": {anyKey: true, handle: (*Adapter).getCallerIdentity},
		assumeRole:          {login: true, handle: (*Adapter).assumeRoleWithWebIdentity},
	}
}

// getCallerIdentity describes an access key as an IAM user, and temporary credentials as an assumed role. Tools call it to validate
// credentials and to learn the account ID.
func (a *Adapter) getCallerIdentity(c *gate.Call, _ sqs.Request) (any, error) {
	caller := c.Caller()
	arn, userID := a.callerARN(c), caller.Subject
	if caller.Session != nil {
		arn, userID = a.assumedRole(caller, caller.Session.Name)
	}
	return struct {
		ARN     string `xml:"Arn"`
		UserID  string `xml:"UserId"`
		Account string
	}{arn, userID, a.account(c)}, nil
}
