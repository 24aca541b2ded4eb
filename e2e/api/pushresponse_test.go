package api

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"

	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

// These tests share the cluster of TestSNSOverHTTP, which shows the responses of loopback addresses.

func (s subscriberTest) testLastResponse() {
	const credentials, shown = "Tok3n/of+the=endpoint", "API v1 was retired"
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		header := r.Header.Get("Authorization")
		http.Error(w, fmt.Sprintln(shown, header, base64.StdEncoding.EncodeToString([]byte(header)), targetSecret, r.URL, r.Header.Get("Webhook-Signature")), http.StatusGone)
	}))
	defer echo.Close()
	s.endpoint = echo.URL
	queue, group := s.hook("/v1")
	s.rest.Must(200, "PATCH", group, `{"target":{"authorization":"Bearer `+credentials+`"}}`, nil)
	var alarm nodetest.Created
	s.rest.Must(201, "POST", "/alarms", `{"name":"any","metric":"needs_attention","comparison":">","threshold":0,"for_seconds":0,"queue_id":"`+path.Base(queue)+`"}`, &alarm)
	fill(s.rest, queue, 1)
	const want = `"last_response":"` + shown + ` Bearer [hidden] [hidden] [hidden] /v1?token=[hidden] v1,[hidden]"`
	s.awaitText(queue+"/groups", want)
	s.awaitText("/health", `"health":"failing"`)
	s.awaitText("/alarms/"+alarm.ID+"/history", "firing")

	for node := range 3 {
		s.rest = patient(nodetest.NewCaller(s.T, s.cluster.URL(s.T, node), s.project, s.cluster.Token(s.T, s.project, tenancy.Manager)))
		s.awaitText(queue+"/groups", want)
	}
	for grant, may := range map[string]bool{
		"orders manage consume": true, "orders manage inspect": true, "orders manage": false, "orders consume": false, "orders inspect": false,
	} {
		caller := s
		caller.rest = s.granted(grant).withToken()
		var groups string
		s.await(grant+" reads the status", func() any { groups = caller.body(queue + "/groups"); return strings.Contains(groups, "HTTP 410") }, true)
		s.equal(grant+" reads the response", strings.Contains(groups, "last_response"), may)
	}
	elsewhere := s.body("/health") + s.body("/audit") + s.body("/definitions") + s.log.String()
	s.equal("the response is shown elsewhere", strings.Contains(elsewhere, shown), false)
}

// testFailingEnds uses one attempt, so that the failures leave no backlog.
func (s subscriberTest) testFailingEnds() {
	var status atomic.Int64
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
	defer endpoint.Close()
	s.endpoint = endpoint.URL
	queue, group := s.hook("/")
	s.rest.Must(200, "PATCH", group, `{"target":{"max_attempts":1}}`, nil)
	for _, repair := range []func(){
		func() { status.Store(http.StatusOK); fill(s.rest, queue, 1) },
		func() { s.rest.Must(200, "PATCH", group, `{"target":{"url":"`+endpoint.URL+`/v2"}}`, nil) },
	} {
		status.Store(http.StatusGone)
		fill(s.rest, queue, 1)
		s.awaitText("/health", `"health":"failing"`)
		s.awaitText("/health", `"available_messages":0`)
		repair()
		s.awaitText("/health", `"health":"dead_letters"`)
	}
}

func (s subscriberTest) testEffectiveSettings() {
	arn := s.confirmed()
	topic := s.pathOf("topic:events")
	want := func(queue, rate, inFlight, retry, attempts string) {
		s.Helper()
		number := func(text string) string {
			value, source, _ := strings.Cut(text, " ")
			return fmt.Sprintf(`{"value":%s,"source":%q}`, value, source)
		}
		parts := strings.Fields(retry)
		s.awaitText(queue+"/groups", fmt.Sprintf(`"effective":{"rate":%s,"max_in_flight":%s,"retry":{"min_seconds":%s,"max_seconds":%s,"source":%q},"max_attempts":%s}`,
			number(rate), number(inFlight), parts[0], parts[1], parts[2], number(attempts)))
	}
	want(topic, "0 default", "16 default", "20 20 default", "4 default")
	const defaults = `{"http":{"defaultHealthyRetryPolicy":{"numRetries":5,"minDelayTarget":2,"maxDelayTarget":9},"defaultThrottlePolicy":{"maxReceivesPerSecond":7}%s}}`
	s.sns("SetTopicAttributes", "TopicArn", s.arn, "AttributeName", "DeliveryPolicy", "AttributeValue", fmt.Sprintf(defaults, ""))
	s.sns("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "DeliveryPolicy", "AttributeValue", `{"throttlePolicy":{"maxReceivesPerSecond":3}}`)
	want(topic, "3 subscription", "16 default", "2 9 topic", "6 topic")
	s.sns("SetTopicAttributes", "TopicArn", s.arn, "AttributeName", "DeliveryPolicy", "AttributeValue", fmt.Sprintf(defaults, `,"disableSubscriptionOverrides":true`))
	want(topic, "7 topic", "16 default", "2 9 topic", "6 topic")
	s.rest.Must(200, "PATCH", topic+"/groups/"+groupOfARN(arn), `{"delivery":{"rate":0.5,"max_in_flight":100,"retry":{"min_seconds":5}}}`, nil)
	want(topic, "0.5 delivery", "64 delivery", "5 600 delivery", "6 topic")

	queue, group := s.hook("/")
	want(queue, "0 default", "4 default", "1 600 default", "20 default")
	s.rest.Must(200, "PATCH", group, `{"target":{"max_attempts":3},"delivery":{"max_in_flight":9}}`, nil)
	want(queue, "0 default", "9 delivery", "1 600 default", "3 target")
	s.rest.Must(200, "PATCH", group, `{"delivery":{"max_in_flight":2}}`, nil)
	want(queue, "0 default", "2 delivery", "1 600 default", "3 target")
}
