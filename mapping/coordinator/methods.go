package coordinator

import (
	"context"
	"encoding/json"
	"time"

	"dms/mapping/coordinator/peer"
	"dms/tenancy/storage/jsclient"
)

// A method is a kind of request to a coordinator. Its name, and the encoding of Q and A, are exchanged between nodes of
// different versions.
type method[Q, A any] struct {
	name string
	// handle must not block. It may respond later, from any goroutine, and with Home.mu held.
	handle func(h *Home, request Q, respond func(A, error))
	// once is set if a retry from another node must not be applied again.
	once bool
	// optional is set if a periodic scan makes up for the request, so that it need not wait for Node.ServeGroups.
	optional bool

	// retry, if set, returns the request for another attempt, given the original one.
	retry func(original Q, elapsed time.Duration, mayBeApplied bool) Q
	// poll is set if the response may take long.
	poll *pollOptions[Q]
	// codec, if set, replaces JSON for the response.
	codec *codec[A]
}

// pollOptions describe a request that waits at the coordinator.
type pollOptions[Q any] struct {
	wait        func(Q) time.Duration
	statusCheck func(Q) Q                 // see peer.Request.StatusCheck
	setSender   func(*Q, context.Context) // the context ends when the sending node is down
}

type codec[A any] struct {
	encode func(A) []byte
	decode func([]byte, *A) error
}

// The methods of a coordinator. A new one must also be listed in remoteMethods.
var (
	// ToConsume polls for messages.
	ToConsume = method[ConsumeRequest, Granted]{
		name: "consume", handle: whileOpen((*Home).consume), retry: ConsumeRequest.retry, codec: &codec[Granted]{encodeGranted, decodeGranted},
		poll: &pollOptions[ConsumeRequest]{
			wait:        func(c ConsumeRequest) time.Duration { return c.Wait },
			statusCheck: func(c ConsumeRequest) ConsumeRequest { c.Check = true; return c },
			setSender:   func(c *ConsumeRequest, alive context.Context) { c.sender = alive },
		},
	}
	// ToSettle acknowledges, fails or releases deliveries.
	ToSettle = method[SettleRequest, settleResults]{name: "settle", handle: whileOpen((*Home).settle), once: true, retry: SettleRequest.retry}
	// ToExtend changes the visibility timeouts of deliveries.
	ToExtend = method[ExtendRequest, settleResults]{name: "extend", handle: whileOpen((*Home).extend), once: true, retry: ExtendRequest.retry}
	// ToUse applies the receipt handles of SQS clients.
	ToUse = method[UseRequest, settleResults]{name: "use", handle: whileOpen((*Home).use), once: true, retry: UseRequest.retry}
	// ToCancel ends a poll, or requeues its batch.
	ToCancel = method[Batch, struct{}]{name: "cancel", handle: whileOpen((*Home).cancel), once: true}
	// ToWithdraw settles one message without a receipt handle. Repeating it has no further effect.
	ToWithdraw = method[WithdrawRequest, struct{}]{name: "withdraw", handle: whileOpen((*Home).withdraw), once: true}
	// ToMove resets a group's position, or reports a purge.
	ToMove = method[MoveRequest, struct{}]{name: "move", handle: whileOpen((*Home).move), once: true}
	// ToHold pauses or resumes the delivery of a group's dead letters.
	ToHold = method[HoldRequest, bool]{name: "hold", handle: whileOpen((*Home).hold), once: true}
	// ToDelay reports a change to the queue's delayed messages.
	ToDelay = method[DelayRequest, struct{}]{name: "delay", handle: whileOpen((*Home).delay), optional: true}
	// ToTellProgress returns a group's progress.
	ToTellProgress = method[ProgressRequest, Progress]{name: "look", handle: whileOpen((*Home).progress)}
	// ToListBlocked returns a group's blocked keys.
	ToListBlocked = method[BlockedRequest, Blocked]{name: "blocked", handle: whileOpen((*Home).listBlocked)}

	toConfirmReached = method[[]Batch, struct{}]{name: "reach", handle: whileOpen((*Home).confirmReached)}
	toEnd            = method[struct{}, struct{}]{name: "end", handle: (*Home).deleted}
	toGetExtent      = method[extentRequest, Extent]{name: "extent", handle: whileOpen((*Home).getExtent)}
	toSyncRoutes     = method[syncRequest, RouteReport]{name: "routes", handle: (*Home).syncRoutes}
	toReportTargets  = method[reportRequest, RouteReport]{name: "targets", handle: (*Home).report}
)

// whileOpen returns a handler that calls handle with h.mu held, or rejects the request if the coordinator has ended.
func whileOpen[Q, A any](handle func(*Home, Q, func(A, error))) func(*Home, Q, func(A, error)) {
	return func(h *Home, request Q, respond func(A, error)) {
		if err := h.lockOpen(); err != nil {
			respond(*new(A), err)
			return
		}
		defer h.unlock()
		handle(h, request, respond)
	}
}

// remoteMethods are the methods that other nodes may call, by name.
var remoteMethods = indexMethods(
	ToConsume, ToSettle, ToExtend, ToUse, ToCancel, ToWithdraw, ToMove, ToHold, ToDelay, ToTellProgress, ToListBlocked,
	toConfirmReached, toEnd, toGetExtent, toSyncRoutes, toReportTargets,
)

// remoteMethod is a method without its type parameters.
type remoteMethod interface {
	wireName() string
	serveRemote(*Home, peer.Incoming)
}

func indexMethods(all ...remoteMethod) map[string]remoteMethod {
	byName := make(map[string]remoteMethod, len(all))
	for _, m := range all {
		byName[m.wireName()] = m
	}
	return byName
}

func (m method[Q, A]) wireName() string { return m.name }

func (m method[Q, A]) encode(a A) []byte {
	if m.codec != nil {
		return m.codec.encode(a)
	}
	return jsclient.JSON(a)
}

func (m method[Q, A]) decode(data []byte, into *A) error {
	if m.codec != nil {
		return m.codec.decode(data, into)
	}
	return json.Unmarshal(data, into)
}
