package incidents

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/facade/api"
	"dms/facade/aws"
	"dms/facade/client"
	"dms/facade/service/sqsqueue"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/testkit/porttest"
)

const (
	sampleEvery = 2 * time.Second
	threshold   = 6 * sampleEvery // after which a problem changes a group's state
	region      = "eu-west-1"
)

type object = map[string]any

// site is three nodes with short thresholds. They keep their addresses through restarts.
type site struct {
	*nodetest.Cluster
	http *http.Client
	// alerts returns the Prometheus alerts that fire with a label, such as queue_id="ID". It is nil without Prometheus.
	alerts func(t *testing.T, label string) []string
}

func startSite(t *testing.T, options ...func(*config.Config)) *site {
	common := func(o *config.Config) {
		loopback := []string{"http://127.0.0.1"}
		o.API.Listen, o.Admin.Listen = porttest.Address(t), porttest.Address(t)
		o.Monitoring.SampleEvery, o.Targets.Allow = sampleEvery, loopback
		o.Tenants.Limits.Queues = 100
	}
	s := &site{http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}}
	s.Cluster = nodetest.StartLogged(t, slog.New(slog.DiscardHandler), slices.Insert(options, 0, common)...)
	t.Cleanup(s.http.CloseIdleConnections)
	return s
}

func (s *site) url(node int) string { return "http://" + s.Config(node).API.Listen }

// project is a client of one project. It uses REST through the first node, and SQS and SNS through the second.
type project struct {
	*client.Client
	site *site
	key  accesskey.Key
}

func (s *site) project(t *testing.T, key accesskey.Key, role tenancy.Role) project {
	c, err := client.New(client.Options{Endpoint: s.url(0), Project: string(key.Project), Token: client.Fixed(s.Token(t, key.Project, role)), HTTP: s.http})
	check(t, err)
	return project{c, s, key}
}

// tenant and partner are the managers of the site's two projects.
func (s *site) tenant(t *testing.T) project  { return s.project(t, s.AccessKey(0), tenancy.Manager) }
func (s *site) partner(t *testing.T) project { return s.project(t, s.AccessKey(1), tenancy.Manager) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (p project) account() string { return sqsqueue.Account(string(p.key.Project)) }

// withNewKey returns a client whose SQS requests have an access key of their own.
func (p project) withNewKey(t *testing.T) project {
	var key api.AccessKey
	check(t, p.Call(t.Context(), "POST", "/access-keys", object{"roles": []string{"consumer"}}, &key))
	p.key.ID, p.key.Secret = key.ID, accesskey.Secret(key.Secret)
	return p
}

type sqsResponse struct {
	Messages []struct{ Body, ReceiptHandle string }
}

func (p project) sqs(ctx context.Context, action string, fields object) (out sqsResponse, err error) {
	body, err := json.Marshal(fields)
	if err != nil {
		return out, err
	}
	body, err = p.postSigned(ctx, "sqs", body, http.Header{"Content-Type": {"application/x-amz-json-1.0"}, "X-Amz-Target": {"AmazonSQS." + action}})
	if err != nil {
		return out, err
	}
	return out, json.Unmarshal(body, &out)
}

// sns returns the topic's ARN, if the response has one. Parameters are names and values.
func (p project) sns(ctx context.Context, action string, parameters ...string) (topic string, err error) {
	form := url.Values{"Action": {action}, "Version": {aws.SNSVersion}}
	for pair := range slices.Chunk(parameters, 2) {
		form.Set(pair[0], pair[1])
	}
	body, err := p.postSigned(ctx, "sns", []byte(form.Encode()), http.Header{})
	if err != nil {
		return "", err
	}
	var out struct {
		Topic string `xml:"CreateTopicResult>TopicArn"`
	}
	err = xml.Unmarshal(body, &out)
	return out.Topic, err
}

func (p project) postSigned(ctx context.Context, service string, body []byte, header http.Header) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, p.site.url(1)+"/", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header = header
	if err := accesskey.SignAmazon(r, body, p.key.ID, p.key.Secret, region, service, time.Now()); err != nil {
		return nil, err
	}
	return p.site.do(r)
}

// do returns the body of a successful response.
func (s *site) do(r *http.Request) ([]byte, error) {
	response, err := s.http.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = cmp.Or(err, fmt.Errorf("%s %s: %s: %s", r.Method, r.URL.Path, response.Status, body))
	}
	return body, err
}

func (s *site) get(ctx context.Context, url string, header http.Header) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	r.Header = header
	return s.do(r)
}
