package coordinator

import (
	"context"
	"encoding/json"
	"time"

	"dms/mapping/coordinator/peer"
	"dms/mapping/delay"
	"dms/tenancy/storage/jsclient"
)

// A method is a kind of request to a coordinator. Nodes of different versions exchange its name and the encodings of Q and A.
type method[Q, A any] struct {
	name string
	// handle must not block. It may respond later, from any goroutine, and with Coordinator.mu held.
	handle func(c *Coordinator, request Q, respond func(A, error))
	// once is set if a retry from another node must not be applied again.
	once bool

	// retry, if set, returns the request for another attempt, given the original one.
	retry func(original Q, elapsed time.Duration, mayBeApplied bool) Q
	// poll is set if the response may take long.
	poll *pollOptions[Q]
	// response, if set, replaces JSON for a response that can be large. Its buffer is reused, so the method must not have once.
	response *responseCodec[Q, A]
	// binary, if set, replaces JSON for the requests to a node that accepts that.
	binary *requestCodec[Q, A]
}

// pollOptions describe a request that waits at the coordinator.
type pollOptions[Q any] struct {
	wait        func(Q) time.Duration
	statusCheck func(Q) Q                 // returns the request that only checks whether the poll still waits
	setSender   func(*Q, context.Context) // the context ends when the sending node is down
}

type responseCodec[Q, A any] struct {
	encode func(dst []byte, request Q, response A) []byte
	decode func([]byte, *A) error
}

type requestCodec[Q, A any] struct {
	encode func(Q) []byte
	decode func([]byte, *Q) error
	offer  func(*A) *bool // returns the field of a response with which its node offers to accept the encoding
}

// The methods of a coordinator. A new one must also be listed in remoteMethods.
var (
	// MethodReceive polls for messages.
	MethodReceive = method[ConsumeRequest, LeasedBatch]{
		name: "consume", handle: whileOpen((*Coordinator).consume), retry: ConsumeRequest.retry,
		response: &responseCodec[ConsumeRequest, LeasedBatch]{appendLeasedBatch, decodeLeasedBatch},
		poll: &pollOptions[ConsumeRequest]{
			wait:        func(r ConsumeRequest) time.Duration { return r.Wait },
			statusCheck: func(r ConsumeRequest) ConsumeRequest { r.Check = true; return r },
			setSender:   func(r *ConsumeRequest, alive context.Context) { r.sender = alive },
		},
	}
	// MethodSettle acknowledges, fails or releases deliveries.
	MethodSettle = method[SettleRequest, settleResults]{
		name: "settle", handle: whileOpen((*Coordinator).settle), once: true, retry: SettleRequest.retry,
		binary: &requestCodec[SettleRequest, settleResults]{encodeSettleRequest, decodeSettleRequest, (*settleResults).binaryOffer},
	}
	// MethodExtend changes the visibility timeouts of deliveries.
	MethodExtend = method[ExtendRequest, settleResults]{name: "extend", handle: whileOpen((*Coordinator).extend), once: true, retry: ExtendRequest.retry}
	// MethodApplyHandles applies the receipt handles of SQS clients.
	MethodApplyHandles = method[UseRequest, settleResults]{
		name: "use", handle: whileOpen((*Coordinator).use), once: true, retry: UseRequest.retry,
		binary: &requestCodec[UseRequest, settleResults]{encodeUseRequest, decodeUseRequest, (*settleResults).binaryOffer},
	}
	// MethodCancel ends a poll, or requeues its batch.
	MethodCancel = method[Batch, struct{}]{name: "cancel", handle: whileOpen((*Coordinator).cancel), once: true}
	// MethodWithdraw settles one message without a receipt handle. Repeating it has no further effect.
	MethodWithdraw = method[WithdrawRequest, struct{}]{name: "withdraw", handle: whileOpen((*Coordinator).withdraw), once: true}
	// MethodMove resets a group's position, or reports a purge.
	MethodMove = method[MoveRequest, struct{}]{name: "move", handle: whileOpen((*Coordinator).move), once: true}
	// MethodHold pauses or resumes the delivery of a group's dead letters.
	MethodHold = method[HoldRequest, bool]{name: "hold", handle: whileOpen((*Coordinator).hold), once: true}
	// MethodDelay reports a change to the queue's delayed messages.
	MethodDelay       = method[delay.Notice, struct{}]{name: "delay", handle: whileOpen((*Coordinator).delay)}
	MethodProgress    = method[ProgressRequest, Progress]{name: "look", handle: whileOpen((*Coordinator).progress)}
	MethodListBlocked = method[BlockedRequest, Blocked]{name: "blocked", handle: whileOpen((*Coordinator).listBlocked)}

	methodConfirmDelivery = method[[]Batch, struct{}]{name: "reach", handle: whileOpen((*Coordinator).confirmDelivery)}
	methodEnd             = method[struct{}, struct{}]{name: "end", handle: (*Coordinator).deleted}
	methodRetainedRange   = method[retainedRequest, retainedResponse]{name: "extent", handle: whileOpen((*Coordinator).getRetained)}
	methodSyncRoutes      = method[syncRequest, RouteReport]{name: "routes", handle: (*Coordinator).syncRoutes}
	methodReportTargets   = method[reportRequest, RouteReport]{name: "targets", handle: (*Coordinator).report}
)

// whileOpen returns a handler that calls handle with Coordinator.mu held, or rejects the request if the coordinator has ended.
func whileOpen[Q, A any](handle func(*Coordinator, Q, func(A, error))) func(*Coordinator, Q, func(A, error)) {
	return func(c *Coordinator, request Q, respond func(A, error)) {
		if err := c.lockOpen(); err != nil {
			respond(*new(A), err)
			return
		}
		defer c.unlock()
		handle(c, request, respond)
	}
}

// remoteMethods are the methods that other nodes may call, by name.
var remoteMethods = indexMethods(
	MethodReceive, MethodSettle, MethodExtend, MethodApplyHandles, MethodCancel, MethodWithdraw, MethodMove, MethodHold, MethodDelay, MethodProgress, MethodListBlocked,
	methodConfirmDelivery, methodEnd, methodRetainedRange, methodSyncRoutes, methodReportTargets,
)

// remoteMethod is a method without its type parameters.
type remoteMethod interface {
	wireName() string
	serveRemote(*Coordinator, peer.Incoming)
}

func indexMethods(all ...remoteMethod) map[string]remoteMethod {
	byName := make(map[string]remoteMethod, len(all))
	for _, m := range all {
		byName[m.wireName()] = m
	}
	return byName
}

func (op method[Q, A]) wireName() string { return op.name }

func (op method[Q, A]) encodeRequest(request Q, binary bool) []byte {
	if op.binary != nil && binary {
		return op.binary.encode(request)
	}
	return jsclient.JSON(request)
}

func (op method[Q, A]) decodeRequest(data []byte, into *Q) error {
	if op.binary != nil && isBinary(data) {
		return op.binary.decode(data, into)
	}
	return json.Unmarshal(data, into)
}

func (op method[Q, A]) decodeResponse(data []byte, into *A) error {
	if op.response != nil {
		return op.response.decode(data, into)
	}
	return json.Unmarshal(data, into)
}
