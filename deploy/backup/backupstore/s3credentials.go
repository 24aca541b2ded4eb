package backupstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"dms/tenancy/base/textfile"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/smithy-go/logging"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	roleTimeout = 5 * time.Second
	// renewBefore keeps temporary credentials from expiring between the signing of a request and its arrival.
	renewBefore = time.Minute
)

var errNoCredentials = errors.New("no AWS credentials were found; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE, or the variables of a role")

// credentialChain gives the S3 library the credentials of the AWS SDK's default chain. If nothing is configured and the machine has
// no instance role, requests are unsigned, for public buckets.
type credentialChain struct {
	provider aws.CredentialsProvider
	// optional is set while the provider is only the SDK's last resort, and has never had credentials. It is guarded by the lock
	// of credentials.Credentials.
	optional bool
	// unsigned is set once requests carry no credentials.
	unsigned atomic.Bool
}

// responseError is the rejection by a credential service. That of a container's service may have no text.
type responseError interface {
	error
	HTTPStatusCode() int
}

// newCredentialChain reads the SDK's configuration. Its requests trust the CAs of transport, and use its proxy and dialer.
func newCredentialChain(transport *http.Transport) (*credentialChain, error) {
	client := awshttp.NewBuildableClient().WithTimeout(roleTimeout).WithTransportOptions(func(t *http.Transport) {
		t.TLSClientConfig, t.Proxy, t.DialContext = transport.TLSClientConfig.Clone(), transport.Proxy, transport.DialContext
	})
	options := append(roleOptions(transport),
		config.WithHTTPClient(client),
		config.WithLogger(logging.Nop{}),
		config.WithCredentialsCacheOptions(func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = renewBefore }),
	)
	if file := os.Getenv("AWS_CA_BUNDLE"); file != "" {
		bundle, err := textfile.ReadPEMFile(file) // the SDK reads only plain UTF-8
		if err != nil {
			return nil, err
		}
		options = append(options, config.WithCustomCABundle(bytes.NewReader(bundle)))
	}
	cfg, err := config.LoadDefaultConfig(context.Background(), options...)
	if err != nil {
		return nil, fmt.Errorf("read the AWS configuration: %w", cmp.Or(ignoredSetting(), err))
	}
	isLastResort := aws.IsCredentialsProvider(cfg.Credentials, (*ec2rolecreds.Provider)(nil))
	isNamed := cmp.Or(os.Getenv("AWS_PROFILE"), os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT")) != ""
	return &credentialChain{provider: cfg.Credentials, optional: isLastResort && !isNamed}, nil
}

func (c *credentialChain) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	found, err := c.provider.Retrieve(context.Background())
	if err != nil && c.optional {
		if err = ignoredSetting(); err == nil {
			c.unsigned.Store(true)
			return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
		}
	}
	response, responded := errors.AsType[responseError](err)
	switch {
	case responded:
		return credentials.Value{}, fmt.Errorf("get AWS credentials: status %d: %w", response.HTTPStatusCode(), err)
	case err != nil:
		return credentials.Value{}, fmt.Errorf("get AWS credentials: %w", err)
	case !found.HasKeys():
		return credentials.Value{}, fmt.Errorf("get AWS credentials: %s has no access key", found.Source)
	case textfile.IsVariable(found.AccessKeyID) || textfile.IsVariable(found.SecretAccessKey):
		return credentials.Value{}, errors.New("get AWS credentials: the access key is a template variable instead of its value")
	}
	c.optional = false
	return credentials.Value{
		AccessKeyID: found.AccessKeyID, SecretAccessKey: found.SecretAccessKey, SessionToken: found.SessionToken, SignerType: credentials.SignatureV4,
	}, nil
}

func (c *credentialChain) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(nil)
}

// IsExpired leaves caching to the SDK, except that a missing metadata service is waited for only once.
func (c *credentialChain) IsExpired() bool { return !c.unsigned.Load() }

// ignoredSetting names a mistake that makes the SDK skip credentials without an error, or returns nil.
func ignoredSetting() error {
	if (os.Getenv("AWS_ACCESS_KEY_ID") == "") != (os.Getenv("AWS_SECRET_ACCESS_KEY") == "") {
		return errors.New("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY must be set together")
	}
	path := cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), config.DefaultSharedCredentialsFilename())
	data, _ := os.ReadFile(path) // the file is optional
	text := string(data)
	_, defaultProfile, _ := strings.Cut(text, "[default]")
	defaultProfile, _, _ = strings.Cut(defaultProfile, "[")
	switch {
	case strings.Contains(text, "\x00"), strings.HasPrefix(text, "\ufeff"):
		return fmt.Errorf("%s is UTF-16 or has a byte order mark: save it as UTF-8 without one", path)
	case strings.Contains(text, "=") && !strings.Contains(text, "["):
		return fmt.Errorf("%s has no profile: add [default] as its first line", path)
	case strings.Contains(strings.ToLower(defaultProfile), "aws_access_key_id"):
		return fmt.Errorf("the profile default of %s needs a value for both aws_access_key_id and aws_secret_access_key", path)
	}
	return nil
}

// NoRedirect keeps a client from sending a token to the destination of a redirect.
func NoRedirect(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
