package aws

import (
	"dms/facade/middleware"
	"dms/facade/sqs"
	"dms/tenancy"
)

// An action is one operation of an AWS service.
type action struct {
	needs  tenancy.Permission
	anyKey bool // needs no permission
	login  bool // needs no signature: the handler verifies a credential itself
	class  middleware.Class
	stores bool // needs free disk space
	handle actionHandler
	// looksUp lets a caller without the permission run the action with Observe instead. The handler must then change nothing.
	looksUp bool
}

// An actionHandler returns the result of an action, or written if it has sent the response itself.
type actionHandler func(*Adapter, *middleware.Call, sqs.Request) (any, error)

type written struct{}

// actionTable holds the actions by API version and name. A name alone is ambiguous.
type actionTable map[string]map[string]action

// sqsVersion is the key of the SQS actions, which serve every version that belongs to no other service.
const sqsVersion = ""

func newActionTable() actionTable {
	return actionTable{sqsVersion: sqsActions(), sqs.SNSVersion: snsActions(), sqs.STSVersion: stsActions()}
}

func (t actionTable) find(r sqs.Request) (action, bool) {
	actions, ok := t[r.Version]
	if !ok {
		actions = t[sqsVersion]
	}
	found, ok := actions[r.Action]
	return found, ok
}

// recordService records the AWS service of a finished request, for its span. It records none for an unknown action, so that
// clients cannot choose span names.
func (a *Adapter) recordService(info *middleware.Info, protocol *Protocol) {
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
