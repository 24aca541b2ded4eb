package peer

import (
	"strings"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// A Server passes the requests of other nodes to a handler. It caches the responses to requests that have an ID, so a
// retry gets the first response and is not applied again.
type Server struct {
	handle  func(Incoming)
	publish func(*nats.Msg) error
	account func(tenancy.ProjectID) *tenancy.MemoryAccount

	// mu guards the cache. It is held while publish and account run, but not while handle runs.
	mu    sync.Mutex
	byID  map[string]*exchange
	order []*exchange // oldest first
}

// exchange is a request with an ID, and its response.
type exchange struct {
	id       string
	queue    domain.QueueID
	arrived  time.Time
	reply    string    // the reply subject of the latest attempt
	response *nats.Msg // nil until the handler has responded
	account  *tenancy.MemoryAccount
}

const (
	// exchangeCost is the approximate heap size of an exchange, in bytes.
	exchangeCost = 500
	// retryWindow is how long after its first attempt a request can be retried.
	retryWindow = jsclient.FailoverTimeout + responseTimeout
)

// NewServer returns a server that sends its responses with publish. The handler must not block, and may respond later.
// account returns the account that pays for a project's cached responses, or nil.
func NewServer(handle func(Incoming), publish func(*nats.Msg) error, account func(tenancy.ProjectID) *tenancy.MemoryAccount) *Server {
	return &Server{handle: handle, publish: publish, account: account, byID: make(map[string]*exchange)}
}

// Receive processes a message on the node's Subject.
func (s *Server) Receive(m *nats.Msg) {
	queue := domain.QueueRef{Project: tenancy.ProjectID(m.Header.Get(headerProject)), Queue: domain.QueueID(m.Header.Get(headerQueue))}
	in := Incoming{Queue: queue, Method: m.Header.Get(headerMethod), Body: m.Data, server: s, id: m.Header.Get(headerID), reply: m.Reply}
	if !s.isRetry(in) {
		s.handle(in)
	}
}

type Incoming struct {
	Queue  domain.QueueRef
	Method string // empty in a probe; see Client.Coordinates
	Body   []byte

	server    *Server
	id, reply string
}

// Sender returns the name of the node that sent the request, if it is known.
func (in Incoming) Sender() (node string, known bool) {
	node, _, known = strings.Cut(strings.TrimPrefix(in.reply, requestPrefix), responseInfix)
	return node, known
}

// Respond sends a response. It keeps body only if the request has an ID.
func (in Incoming) Respond(body []byte) { in.server.respond(in, &nats.Msg{Data: body}, true) }

// Reject sends an error. It is not cached, so a retry reaches the handler again.
func (in Incoming) Reject(err error) { in.server.respond(in, rejectionOf(err), false) }

// isRetry registers a request with an ID, and reports whether it was known. The response then goes to the retry's reply subject.
func (s *Server) isRetry(in Incoming) bool {
	if in.id == "" {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expireLocked()
	e := s.byID[in.id]
	if e == nil {
		e = &exchange{id: in.id, queue: in.Queue.Queue, arrived: time.Now(), reply: in.reply, account: s.account(in.Queue.Project)}
		e.account.Add(tenancy.MemoryCaches, exchangeCost)
		s.byID[in.id], s.order = e, append(s.order, e)
		return false
	}
	e.reply = in.reply
	if e.response != nil {
		s.send(e)
	}
	return true
}

func (s *Server) respond(in Incoming, response *nats.Msg, cache bool) {
	if in.id == "" { // the response to a poll is large, and must not delay the cache
		s.send(&exchange{reply: in.reply, response: response})
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.byID[in.id]
	if e == nil {
		e = &exchange{reply: in.reply}
	}
	e.response = response
	s.send(e)
	if !cache {
		delete(s.byID, e.id)
	}
}

// RejectPending rejects a queue's requests that have an ID and no response, whose retries would wait for a failed handler.
func (s *Server) RejectPending(queue domain.QueueRef, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, e := range s.byID {
		if e.queue == queue.Queue && e.response == nil {
			e.response = rejectionOf(err)
			s.send(e)
			delete(s.byID, id)
		}
	}
}

// send ignores errors, because the other node retries.
func (s *Server) send(e *exchange) {
	_ = s.publish(&nats.Msg{Subject: e.reply, Data: e.response.Data, Header: e.response.Header})
}

// Expire evicts the responses to requests that can no longer be retried.
func (s *Server) Expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expireLocked()
}

func (s *Server) expireLocked() {
	for len(s.order) > 0 && time.Since(s.order[0].arrived) > retryWindow {
		old := s.order[0]
		if s.byID[old.id] == old {
			delete(s.byID, old.id)
		}
		old.account.Add(tenancy.MemoryCaches, -exchangeCost)
		s.order[0], s.order = nil, s.order[1:]
	}
}
