// Package service has the operations on queues, topics, subscriptions and messages that several APIs offer. Each applies its rules
// and permission checks, counts, and writes its audit details once, for all of them. It imports no protocol adapter.
//
// Its errors are errcode errors. An error for which AWS clients expect a certain kind and text is also an awserr.Error.
package service

import (
	"context"
	"maps"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strconv"

	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/facade/service/confirm"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
)

// Service performs the operations of all APIs. Its methods take a call that has passed the gate, and act on the call's queue and group.
type Service struct {
	*ports.Deps
	Gate          *middleware.Gate
	Confirmations *confirm.Service
	// Draining is canceled when the node starts to shut down.
	Draining context.Context
}

// Account returns the AWS account number of the call's project.
func (s *Service) Account(c *middleware.Call) string { return s.Accounts.Of(c.Project.ID) }

// QueueURL returns the URL of a queue in the project of the call's queue, or else in the caller's.
func (s *Service) QueueURL(c *middleware.Call, name string) string {
	return sqsqueue.URL(s.baseURL(c.Request), s.Owner(c), name)
}

// QueueARN is QueueURL for an ARN, which is in the client's region.
func (s *Service) QueueARN(c *middleware.Call, name string) string {
	return sqsqueue.ARN(s.region(c), s.Owner(c), name)
}

// TopicARN is QueueARN for a topic.
func (s *Service) TopicARN(c *middleware.Call, name string) snstopic.ARN {
	return snstopic.ARN{Region: s.region(c), Account: s.Owner(c), Topic: name}
}

var regionName = regexp.MustCompile(`^[a-z]{2}[a-z-]*-[0-9]{1,2}$`)

// region returns the region that the request was signed for, or else that of the service.
func (s *Service) region(c *middleware.Call) string {
	if _, region, _ := middleware.ClaimedScope(c.Request); regionName.MatchString(region) {
		return region
	}
	return s.Region
}

// CallerARN returns the ARN of the caller as an IAM user.
func (s *Service) CallerARN(c *middleware.Call) string {
	return c.UserARN(s.Account(c))
}

// OwnsAccount reports whether an account number, or none, means the caller's project. Without verified credentials any number does,
// because test setups hard-code the number of their emulator.
func (s *Service) OwnsAccount(c *middleware.Call, account string) bool {
	return s.AnyCaller != nil || account == "" || account == s.Account(c)
}

// inOwnAccount normalizes redrive policies for a comparison: if any account number means the caller's project, it uses the real one.
func (s *Service) inOwnAccount(c *middleware.Call, attributes map[string]string) map[string]string {
	if s.AnyCaller == nil {
		return attributes
	}
	own := maps.Clone(attributes)
	for _, name := range []string{sqsqueue.RedrivePolicy, sqsqueue.RedriveAllowPolicy} {
		if policy, ok := own[name]; ok {
			own[name] = sqsqueue.InAccount(policy, s.Account(c))
		}
	}
	return own
}

// QueueOfARN returns the name of the queue that an ARN means in the caller's project.
func (s *Service) QueueOfARN(c *middleware.Call, arn string) (name string, ok bool) {
	if account := sqsqueue.AccountOfARN(arn); account != "" && s.OwnsAccount(c, account) {
		return sqsqueue.QueueOfARN(account, arn)
	}
	return "", false
}

// baseURL returns the scheme and host of queue URLs. Some clients omit the port from the Host header. It is restored for
// direct loopback connections, where the port of the listener is the one that the client has dialled.
func (s *Service) baseURL(r *http.Request) string {
	base := s.Gate.BaseURL(r)
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	direct := ok && local.IP.IsLoopback() && middleware.IsLoopback(r.Host) && r.Header.Get("X-Forwarded-For") == "" && r.Header.Get("Forwarded") == ""
	if !direct || s.PublicURL != "" || (&url.URL{Host: r.Host}).Port() != "" || local.Port == 80 || local.Port == 443 {
		return base
	}
	return base + ":" + strconv.Itoa(local.Port)
}
