package backupstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"dms/tenancy/base/textfile"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const roleTimeout = 5 * time.Second

var errNoCredentials = errors.New("no AWS credentials were found; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE, or the variables of a role")

type credentialSource struct {
	name string
	credentials.Provider
	// optional is set if the environment does not name the source, so that it may be absent.
	optional bool
}

// credentialChain takes credentials from the first source that has some. If none has any, it returns the sources' errors,
// which the chain of the S3 library would drop. Only if no source is configured are requests unsigned, for public buckets.
type credentialChain struct {
	sources []credentialSource
	current credentials.Provider // guarded by the lock of credentials.Credentials
	// unsigned is set while requests carry no credentials.
	unsigned atomic.Bool
}

// newCredentialChain uses a role only if the environment names its source, so machines outside AWS never wait for a metadata service.
func newCredentialChain(transport http.RoundTripper) *credentialChain {
	c := &credentialChain{sources: []credentialSource{
		{"environment", &credentials.EnvAWS{}, true},
		{"shared credentials file", &sharedFile{}, os.Getenv("AWS_PROFILE") == ""},
	}}
	addRole := func(name, endpoint string) {
		role := &credentials.IAM{Client: &http.Client{Transport: tokenDecoder{transport}, Timeout: roleTimeout, CheckRedirect: NoRedirect}, Endpoint: endpoint}
		c.sources = append(c.sources, credentialSource{name: name, Provider: role})
	}
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		addRole("web identity", cmp.Or(os.Getenv("AWS_ENDPOINT_URL_STS"), os.Getenv("AWS_ENDPOINT_URL")))
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "" || os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "":
		addRole("container credentials", "")
	case os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT") != "":
		addRole("instance role", os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"))
	}
	return c
}

func (c *credentialChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	c.current = nil
	var errs []error
	for _, source := range c.sources {
		value, err := source.retrieve(cc)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", source.name, err))
		} else if value.AccessKeyID != "" {
			c.current = source.Provider
			c.unsigned.Store(false)
			return value, nil
		}
	}
	if len(errs) > 0 {
		return credentials.Value{}, fmt.Errorf("get AWS credentials: %w", errors.Join(errs...))
	}
	c.unsigned.Store(true)
	return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
}

func (c *credentialChain) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(nil)
}

func (c *credentialChain) IsExpired() bool { return c.current == nil || c.current.IsExpired() }

// retrieve returns complete credentials, an error, or neither if an optional source is absent.
func (s credentialSource) retrieve(cc *credentials.CredContext) (credentials.Value, error) {
	value, err := s.RetrieveWithCredContext(cc)
	if sts, ok := errors.AsType[credentials.ErrorResponse](err); ok && sts.STSError.Message != "" {
		err = fmt.Errorf("%s: %w", sts.STSError.Code, err)
	}
	switch {
	case err != nil && s.optional && isAbsentProfile(err):
		return credentials.Value{}, nil
	case err != nil:
		return credentials.Value{}, err
	case (value.AccessKeyID == "") != (value.SecretAccessKey == ""):
		return credentials.Value{}, errors.New("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY must be set together")
	case textfile.IsVariable(value.AccessKeyID) || textfile.IsVariable(value.SecretAccessKey):
		return credentials.Value{}, errors.New("the access key is a template variable instead of its value")
	case value.AccessKeyID == "" && !s.optional:
		return credentials.Value{}, errors.New("it has no access key")
	}
	return value, nil
}

// isAbsentProfile reports whether an error means that there is no home directory, no readable shared file, or no default
// profile in it. The libraries have no error values for the first and the last.
func isAbsentProfile(err error) bool {
	_, noHome := os.UserHomeDir()
	_, unreadable := errors.AsType[*fs.PathError](err)
	return unreadable || noHome != nil && err.Error() == noHome.Error() || err.Error() == `section "default" does not exist`
}

// NoRedirect keeps a client from sending a token to the destination of a redirect.
func NoRedirect(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
