package mapping

import (
	"context"
	"time"

	"dms/mapping/dms"
)

// ObserveSettlements sets the function that is called after every request that settles deliveries through this node: REST
// acknowledgements, SQS deletes and visibility changes, move tasks and batches for targets. The function must not block.
func (b *Broker) ObserveSettlements(observe func(context.Context, dms.Settlement)) {
	b.settlementObserver.Store(&observe)
}

// reportSettlement passes a finished request to the observer. count fills in its result.
func (b *Broker) reportSettlement(ctx context.Context, ref dms.GroupRef, kind dms.Kind, begin time.Time, count func(*dms.Settlement)) {
	if observe := b.settlementObserver.Load(); observe != nil {
		s := dms.Settlement{Group: ref, Kind: kind, Begin: begin}
		count(&s)
		(*observe)(ctx, s)
	}
}

func (b *Broker) reportForwarded(s dms.Settlement) {
	if observe := b.settlementObserver.Load(); observe != nil {
		(*observe)(b.base, s)
	}
}
