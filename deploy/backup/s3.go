package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// bucket is a store in S3, or in something that answers as S3 does.
type bucket struct {
	client       *minio.Client
	credentials  *credentialChain
	name, prefix string
}

// OpenStore opens a directory or s3://bucket/prefix. For S3 it takes the region, the endpoint and the CA bundle from the standard AWS
// environment variables, and credentials from the environment, the shared credentials file, or a pod, task or instance role.
func OpenStore(name string) (Store, error) { return OpenStoreTrusting(name, "") }

// OpenStoreTrusting is OpenStore with a PEM file of additional CA certificates. The file name may be empty.
func OpenStoreTrusting(name, caFile string) (Store, error) {
	if !strings.HasPrefix(name, "s3://") {
		if name == "" || strings.Contains(name, "://") {
			return nil, fmt.Errorf("%q is neither a directory nor s3://bucket/prefix", name)
		}
		return Folder(name), nil
	}
	u, err := url.Parse(name)
	if err != nil || u.Host == "" {
		return nil, fmt.Errorf("%q is not s3://bucket/prefix", name)
	}
	endpoint, err := url.Parse(cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), "https://s3.amazonaws.com"))
	if err != nil || endpoint.Host == "" {
		return nil, errors.New("AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL is not a valid URL")
	}
	transport, err := s3Transport(caFile, os.Getenv("AWS_CA_BUNDLE"))
	if err != nil {
		return nil, err
	}
	chain := newCredentialChain(transport)
	client, err := minio.New(endpoint.Host, &minio.Options{
		Creds:     credentials.New(chain),
		Transport: transport,
		Secure:    endpoint.Scheme == "https",
		Region:    cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return &bucket{client: client, credentials: chain, name: u.Host, prefix: strings.Trim(u.Path, "/")}, nil
}

func s3Transport(caFiles ...string) (*http.Transport, error) {
	transport, err := minio.DefaultTransport(true)
	var pool *x509.CertPool
	for _, file := range caFiles {
		if file != "" && err == nil {
			pool, _, err = addCertificates(pool, file)
			transport.TLSClientConfig.RootCAs = pool
		}
	}
	return transport, err
}

func (b *bucket) Write(ctx context.Context, name string, data []byte) error {
	_, err := b.client.PutObject(ctx, b.name, path.Join(b.prefix, name), bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{
		ContentType: "application/octet-stream", SendContentMd5: true, DisableMultipart: true,
	})
	return b.explain(name, err)
}

func (b *bucket) Read(ctx context.Context, name string, at, size int64) ([]byte, error) {
	var o minio.GetObjectOptions
	if at > 0 || size < maxIndex {
		if err := o.SetRange(at, at+size-1); err != nil {
			return nil, b.explain(name, err)
		}
	}
	object, err := b.client.GetObject(ctx, b.name, path.Join(b.prefix, name), o)
	if err != nil {
		return nil, b.explain(name, err)
	}
	data, err := io.ReadAll(io.LimitReader(object, size))
	return data, errors.Join(b.explain(name, err), object.Close())
}

func (b *bucket) Remove(ctx context.Context, name string) error {
	return b.explain(name, b.client.RemoveObject(ctx, b.name, path.Join(b.prefix, name), minio.RemoveObjectOptions{}))
}

func (b *bucket) list(ctx context.Context) (map[string]int64, error) {
	prefix := path.Join(b.prefix)
	if prefix != "" {
		prefix += "/"
	}
	sizes := make(map[string]int64)
	for object := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: prefix}) {
		if object.Err != nil {
			return nil, b.explain("", object.Err)
		}
		sizes[strings.TrimPrefix(object.Key, prefix)] = object.Size
	}
	return sizes, ctx.Err() // a cancelled listing ends without an error
}

// explain names the object, and marks the error that says that it is not there.
func (b *bucket) explain(name string, err error) error {
	if err == nil {
		return nil
	}
	switch minio.ToErrorResponse(err).Code {
	case minio.NoSuchKey:
		err = ErrAbsent
	case minio.AccessDenied:
		reason := errDenied
		if b.credentials.unsigned.Load() {
			reason = errNoCredentials
		}
		err = fmt.Errorf("%w: %w", reason, err)
	}
	return fmt.Errorf("%s/%s: %w", b, name, err)
}

func (b *bucket) String() string { return "s3://" + path.Join(b.name, b.prefix) }
