package queueops

import (
	"context"

	"dms/facade/internal/gate"
	"dms/mapping/dms"
)

// Ops performs operations on the queue of a call.
type Ops struct {
	Gate      *gate.Gate
	Queues    Queues
	Messages  Messages
	Workbench Workbench
	SQS       SQS // nil means that queue names are unknown
	// Draining is canceled when the node starts to shut down.
	Draining context.Context
}

// Queues is the part of facade.Queues that this package uses.
type Queues interface {
	DeleteQueue(context.Context, dms.QueueRef) error
}

// Messages is the part of facade.Messages that this package uses.
type Messages interface {
	Send(context.Context, dms.QueueRef, dms.Send) ([]dms.Sent, error)
	Receive(context.Context, dms.GroupRef, dms.Receive) (dms.Batch, error)
}

// SQS is the part of facade.SQS that this package uses.
type SQS interface {
	SQSQueue(context.Context, dms.QueueRef) (dms.Queue, dms.GroupID, error)
}

// Workbench is the part of facade.Workbench that this package uses.
type Workbench interface {
	Purge(context.Context, dms.QueueRef, dms.Purge) (int64, error)
}
