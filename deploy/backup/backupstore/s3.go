package backupstore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path"
	"regexp"
	"strings"
	"sync/atomic"

	"dms/tenancy/base/textfile"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// bucket is a store in S3, or in an S3-compatible service.
type bucket struct {
	client       *minio.Client
	credentials  *credentialChain
	name, prefix string
	// virtualHosted is set once the store has rejected an address with the bucket in its path.
	virtualHosted atomic.Bool
}

// Open opens a directory or s3://bucket/prefix. For S3 it takes the region, the endpoint and the CA bundle from the standard AWS
// environment variables, and credentials from the default chain of the AWS SDK.
// caFile is an optional PEM file of additional CA certificates.
func Open(name, caFile string) (Store, error) {
	if !strings.HasPrefix(name, "s3://") {
		if name == "" || strings.Contains(name, "://") {
			return nil, fmt.Errorf("%q is neither a directory nor s3://bucket/prefix", name)
		}
		return WithLimits(Dir(name)), nil
	}
	u, err := url.Parse(name)
	if err != nil || u.Host == "" || u.User != nil || strings.ContainsAny(name, "?#") {
		return nil, fmt.Errorf("%q is not s3://bucket/prefix", name)
	}
	endpoint, err := s3Endpoint()
	if err != nil {
		return nil, err
	}
	transport, err := s3Transport(caFile, os.Getenv("AWS_CA_BUNDLE"))
	if err != nil {
		return nil, err
	}
	chain, err := newCredentialChain(transport)
	if err != nil {
		return nil, err
	}
	b := &bucket{credentials: chain, name: u.Host, prefix: strings.Trim(u.Path, "/")}
	b.client, err = minio.New(endpoint.Host, &minio.Options{
		Creds:     credentials.New(chain),
		Transport: transport,
		Secure:    endpoint.Scheme == "https",
		Region:    cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
		BucketLookupViaURL: func(url.URL, string) minio.BucketLookupType {
			if b.virtualHosted.Load() {
				return minio.BucketLookupDNS
			}
			return minio.BucketLookupAuto
		},
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return WithLimits(b), nil
}

// s3Endpoint rejects every part of the URL that the S3 library would ignore. Its errors do not quote the URL, which may hold a password.
func s3Endpoint() (*url.URL, error) {
	variable := "AWS_ENDPOINT_URL_S3"
	if os.Getenv(variable) == "" {
		variable = "AWS_ENDPOINT_URL"
	}
	u, err := url.Parse(cmp.Or(os.Getenv(variable), "https://s3.amazonaws.com"))
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return nil, fmt.Errorf("%s is not an http or https URL", variable)
	case strings.Trim(u.Path, "/") != "":
		return nil, fmt.Errorf("%s has the path %q, which is not supported; give the bucket and the prefix in s3://bucket/prefix", variable, u.Path)
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return nil, fmt.Errorf("%s must not have credentials, a query or a fragment", variable)
	}
	return u, nil
}

func s3Transport(caFiles ...string) (*http.Transport, error) {
	transport, err := minio.DefaultTransport(true)
	var pool *x509.CertPool
	for _, file := range caFiles {
		if file != "" && err == nil {
			pool, _, err = AddCertificates(pool, file)
			transport.TLSClientConfig.RootCAs = pool
		}
	}
	return transport, err
}

func (b *bucket) Write(ctx context.Context, name string, data []byte) error {
	return b.call(name, func() error {
		_, err := b.client.PutObject(ctx, b.name, path.Join(b.prefix, name), bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{
			ContentType: "application/octet-stream", SendContentMd5: true, DisableMultipart: true,
		})
		return err
	})
}

func (b *bucket) Read(ctx context.Context, name string, at, size int64) (data []byte, err error) {
	var o minio.GetObjectOptions
	if at > 0 || size < MaxSize {
		if err := o.SetRange(at, at+size-1); err != nil {
			return nil, b.explain(name, err)
		}
	}
	err = b.call(name, func() error {
		body, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, path.Join(b.prefix, name), o)
		if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
			return nil // the object ends before the range
		}
		if err != nil {
			return err
		}
		defer body.Close() //nolint:errcheck // it was only read
		if data, err = readUpTo(body, size); err != nil {
			return fmt.Errorf("%w: %w", errInterrupted, err)
		}
		return nil
	})
	return data, err
}

func (b *bucket) Remove(ctx context.Context, name string) error {
	return b.call(name, func() error {
		return b.client.RemoveObject(ctx, b.name, path.Join(b.prefix, name), minio.RemoveObjectOptions{})
	})
}

func (b *bucket) List(ctx context.Context) (map[string]int64, error) {
	prefix := path.Join(b.prefix)
	if prefix != "" {
		prefix += "/"
	}
	sizes := make(map[string]int64)
	return sizes, b.call("", func() error {
		for object := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: prefix}) {
			if object.Err != nil {
				return object.Err
			}
			sizes[strings.TrimPrefix(object.Key, prefix)] = object.Size
		}
		return ctx.Err() // a cancelled listing ends without an error
	})
}

// pathStyleRejected matches the error code or message of a store that requires the bucket in the host name, such as
// VirtualHostDomainRequired, PathStyleDomainForbidden, SecondLevelDomainForbidden and InvalidPathAccess. Other errors must not switch
// the style: a store that ignores the host name would take the prefix for another bucket.
var pathStyleRejected = regexp.MustCompile(`(?i)virtual.?(host|style)|path.?style|DomainForbidden|InvalidPathAccess`)

// call makes a request, and retries it with a virtual-hosted address if the store requires that.
func (b *bucket) call(name string, request func() error) error {
	wasVirtual := b.virtualHosted.Load()
	err := request()
	if e := minio.ToErrorResponse(err); !wasVirtual && e.Code != minio.NoSuchKey && pathStyleRejected.MatchString(e.Code+" "+e.Message) {
		b.virtualHosted.Store(true)
		err = request()
	}
	return b.explain(name, err)
}

// explain names the object, and classifies the error.
func (b *bucket) explain(name string, err error) error {
	if err == nil {
		return nil
	}
	switch e := minio.ToErrorResponse(err); {
	case e.Code == minio.NoSuchKey:
		err = ErrAbsent
	case e.Code == minio.AccessDenied:
		reason := ErrDenied
		if b.credentials.unsigned.Load() {
			reason = errNoCredentials
		}
		err = fmt.Errorf("%w: %w", reason, err)
	case strings.Contains(e.Code, "Quota"): // also has the status 403
	case e.StatusCode == http.StatusUnauthorized, e.StatusCode == http.StatusForbidden, strings.Contains(e.Code, "Token"):
		err = fmt.Errorf("%w: %w", errCredentialRejected, err)
	}
	return fmt.Errorf("%s/%s: %w", b, name, err)
}

func (b *bucket) String() string { return "s3://" + path.Join(b.name, b.prefix) }

// AddCertificates adds a PEM file to a pool, or to the system's if that is nil. It also returns the file's content.
func AddCertificates(pool *x509.CertPool, file string) (_ *x509.CertPool, text []byte, err error) {
	if pool == nil {
		if pool, err = x509.SystemCertPool(); err != nil {
			pool = x509.NewCertPool()
		}
	}
	if text, err = textfile.ReadPEMFile(file); err == nil && !pool.AppendCertsFromPEM(text) {
		err = fmt.Errorf("%s contains no PEM certificate", file)
	}
	return pool, text, err
}
