// Package migrate reads the definitions of an SQS and SNS account, and moves its messages to a project.
package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"dms/facade/service/sqsqueue"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/arn"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"golang.org/x/sync/errgroup"
)

// readers is how many queues or topics are described at once. SNS throttles some of these calls at 15 a second.
const readers = 4

// Options select a source. An empty field leaves the choice to the AWS SDK.
type Options struct {
	Profile, Region, Endpoint string
	// TargetEndpoint and TargetKey belong to DMS. The AWS variables of a shell often do too, so Open checks for them.
	TargetEndpoint, TargetKey string
	// MFACode returns the current code of an MFA device, for a profile with mfa_serial.
	MFACode func(device string) (string, error)
}

// Source is one region of an SQS and SNS account.
type Source struct {
	sqs *sqs.Client
	sns *sns.Client
}

// Open loads the AWS SDK's configuration and credentials. It never uses those of DMS.
func Open(ctx context.Context, o Options) (*Source, error) {
	client := awshttp.NewBuildableClient().WithTimeout(time.Minute).WithTransportOptions(func(t *http.Transport) { t.MaxIdleConnsPerHost = t.MaxIdleConns })
	cfg, err := config.LoadDefaultConfig(ctx, config.WithSharedConfigProfile(o.Profile), config.WithRegion(o.Region),
		config.WithBaseEndpoint(o.Endpoint), config.WithHTTPClient(client), config.WithRetryer(newRetryer),
		config.WithAssumeRoleCredentialOptions(o.useMFA))
	if err != nil {
		return nil, fmt.Errorf("configure the source: %w", err)
	}
	var endpoint *string // overrides the variables for single services too
	if o.Endpoint != "" {
		endpoint = &o.Endpoint
	}
	s := &Source{
		sqs.NewFromConfig(cfg, func(c *sqs.Options) { c.BaseEndpoint = cmp.Or(endpoint, c.BaseEndpoint) }),
		sns.NewFromConfig(cfg, func(c *sns.Options) { c.BaseEndpoint = cmp.Or(endpoint, c.BaseEndpoint) }),
	}
	for _, used := range []*string{cfg.BaseEndpoint, s.sqs.Options().BaseEndpoint, s.sns.Options().BaseEndpoint, new(os.Getenv("AWS_ENDPOINT_URL_STS"))} {
		if endpoint == nil && used != nil && hostOf(*used) == hostOf(o.TargetEndpoint) {
			return nil, errors.New("an AWS_ENDPOINT_URL* variable or the AWS profile points to this DMS, not to the source; remove that setting, or pass --source-endpoint")
		}
	}
	if cfg.Region == "" {
		return nil, errors.New("the source has no region; pass --source-region")
	}
	credentials, err := cfg.Credentials.Retrieve(ctx)
	switch {
	case err != nil:
		return nil, fmt.Errorf("no AWS credentials for the source; pass --source-profile, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY: %w", err)
	case credentials.AccessKeyID == o.TargetKey && !o.namesOtherService(s):
		return nil, fmt.Errorf("the AWS access key %q is the key for this DMS, not for the source; pass --source-profile, change AWS_ACCESS_KEY_ID, or name another service with --source-endpoint", o.TargetKey)
	}
	return s, nil
}

// namesOtherService reports whether the options choose an endpoint other than that of DMS. Two services can have the same key ID.
func (o Options) namesOtherService(s *Source) bool {
	endpoint := aws.ToString(s.sqs.Options().BaseEndpoint)
	chosen := o.Endpoint != "" || o.Profile != ""
	return chosen && endpoint != "" && hostOf(endpoint) != hostOf(o.TargetEndpoint)
}

// useMFA lets a role that requires MFA be assumed. Its session lasts as long as with the AWS CLI, because a renewal needs a new code.
func (o Options) useMFA(role *stscreds.AssumeRoleOptions) {
	if role.SerialNumber == nil {
		return
	}
	device := *role.SerialNumber
	role.TokenProvider = func() (string, error) { return o.MFACode(device) }
	role.Duration = cmp.Or(role.Duration, time.Hour)
}

func hostOf(endpoint string) string {
	if u, err := url.Parse(endpoint); err == nil {
		return strings.Replace(strings.ToLower(u.Host), "localhost", "127.0.0.1", 1)
	}
	return endpoint
}

// String names the source for people.
func (s *Source) String() string {
	o := s.sqs.Options()
	return cmp.Or(aws.ToString(o.BaseEndpoint), "Amazon") + " in region " + o.Region
}

// newRetryer waits out throttling. The SDK's default gives up after three attempts, or when many requests have failed.
func newRetryer() aws.Retryer {
	return retry.AddWithErrorCodes(retry.NewStandard(func(o *retry.StandardOptions) {
		o.MaxAttempts, o.RateLimiter = 10, ratelimit.None
		o.Backoff = retry.BackoffDelayerFunc(func(attempt int, _ error) (time.Duration, error) { return backoff(attempt), nil })
	}), "Throttled", "KmsThrottled", "KMS.ThrottlingException", "OverLimit") // OverLimit: too many messages are in flight
}

// backoff doubles from about 50 ms to about 5 s.
func backoff(attempt int) time.Duration {
	d := 25 * time.Millisecond << min(attempt, 7)
	return d + rand.N(d)
}

type queue struct {
	name, url  string
	arn        arn.ARN
	attributes sqsqueue.Attributes
	unreadable error // why the ARN and the attributes are unknown
}

func (q *queue) fifo() bool { return strings.HasSuffix(q.name, sqsqueue.FIFO) }

func selects(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		ok, _ := path.Match(pattern, name) // an invalid pattern matches nothing, which checkPatterns reports
		return ok
	})
}

func (s *Source) checkPatterns(patterns, names []string) error {
	for _, pattern := range patterns {
		if !slices.ContainsFunc(names, func(name string) bool { return selects([]string{pattern}, name) }) {
			return fmt.Errorf("no name matches %q at %s", pattern, s)
		}
	}
	return nil
}

// queues describes the selected queues in name order, and returns the names of all queues.
func (s *Source) queues(ctx context.Context, patterns []string) (selected []*queue, names []string, _ error) {
	// Without MaxResults, SQS returns 1,000 queues and no token for the rest.
	for pages := sqs.NewListQueuesPaginator(s.sqs, &sqs.ListQueuesInput{MaxResults: aws.Int32(1000)}); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, nil, fmt.Errorf("list the queues at %s: %w", s, err)
		}
		for _, address := range page.QueueUrls {
			if names = append(names, path.Base(address)); selects(patterns, path.Base(address)) {
				selected = append(selected, &queue{name: path.Base(address), url: address})
			}
		}
	}
	slices.SortFunc(selected, func(a, b *queue) int { return cmp.Compare(a.name, b.name) })
	return selected, names, each(ctx, len(selected), func(ctx context.Context, i int) error {
		q := selected[i]
		if q.attributes, q.unreadable = s.attributes(ctx, q); q.unreadable == nil {
			q.arn, q.unreadable = arn.Parse(q.attributes[sqsqueue.QueueArn])
		}
		return ctx.Err()
	})
}

func (s *Source) attributes(ctx context.Context, q *queue) (sqsqueue.Attributes, error) {
	out, err := s.sqs.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: &q.url, AttributeNames: []types.QueueAttributeName{"All"}})
	if err != nil {
		return nil, err
	}
	return out.Attributes, nil
}

// queueID returns the ID that a DMS source has for a queue, or "" if the source does not report one.
func (s *Source) queueID(ctx context.Context, q *queue) string {
	out, err := s.sqs.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: &q.url, AttributeNames: []types.QueueAttributeName{sqsqueue.QueueID}})
	if err != nil {
		return ""
	}
	return out.Attributes[sqsqueue.QueueID]
}

// each calls read for the indexes below n, until one fails.
func each(ctx context.Context, n int, read func(context.Context, int) error) error {
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(readers)
	for i := range n {
		all.Go(func() error { return read(ctx, i) })
	}
	return all.Wait()
}

func about(kind, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %q: %w", kind, name, err)
}
