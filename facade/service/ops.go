package service

import (
	"context"

	"dms/facade/middleware"
	"dms/facade/ports"
)

// Ops performs operations on the queue of a call.
type Ops struct {
	Gate      *middleware.Gate
	Queues    ports.Queues
	Messages  ports.Messages
	Workbench ports.Workbench
	SQS       ports.SQS // nil means that queue names are unknown
	// Draining is canceled when the node starts to shut down.
	Draining context.Context
}
