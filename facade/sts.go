package facade

import "dms/facade/sqs"

// queryServices returns the actions of the AWS services other than SQS, by API version. Action names alone are ambiguous.
func queryServices() map[string]map[string]sqsOperation {
	return map[string]map[string]sqsOperation{
		sqs.SNSVersion: snsOperations(),
		sqs.STSVersion: {"GetCallerIdentity": {anyKey: true, handle: (*API).getCallerIdentity}},
	}
}

// awsOperation finds the action of a request.
func (a *API) awsOperation(r sqs.Request) (sqsOperation, bool) {
	actions, ok := a.services[r.Version]
	if !ok {
		actions = a.sqs
	}
	operation, ok := actions[r.Action]
	return operation, ok
}

// getCallerIdentity describes an access key as an IAM user. Tools call it to validate credentials and to learn the account ID.
func (a *API) getCallerIdentity(c *call) (any, error) {
	return struct {
		ARN     string `xml:"Arn"`
		UserID  string `xml:"UserId"`
		Account string
	}{c.callerARN(), c.caller().Subject, sqs.Account(string(c.project.ID))}, nil
}

func (c *call) callerARN() string {
	return "arn:aws:iam::" + sqs.Account(string(c.project.ID)) + ":user/" + c.caller().Subject
}
