package aws

import (
	"dms/facade/internal/gate"
	"dms/facade/sqs"
)

// noteService records the AWS service of a finished request, for its span. It records none for an unknown action, so that
// clients cannot choose span names.
func (a *Adapter) noteService(info *gate.Info, protocol *Protocol) {
	if _, known := a.actions.find(sqs.Request{Version: protocol.version, Action: info.Action}); !known {
		return
	}
	switch protocol.version {
	case sqs.SNSVersion:
		info.AWSService = "SNS"
	case sqs.STSVersion:
		info.AWSService = "STS"
	default:
		info.AWSService = "SQS"
	}
}
