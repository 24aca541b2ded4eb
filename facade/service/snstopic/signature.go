package snstopic

import (
	"cmp"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/sha1"
	"crypto/sha256"
	"io"
	"regexp"

	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

const certificatePrefix, certificateSuffix = "/SimpleNotificationService-", ".pem"

// CertificatePattern is the route of signing certificates in logs and metrics.
const CertificatePattern = certificatePrefix + "{id}" + certificateSuffix

var certificatePath = regexp.MustCompile(`^` + certificatePrefix + `([0-9a-f]{32})\` + certificateSuffix + `$`)

// CertificateID returns the certificate that the path of a URL names, or "".
func CertificateID(path string) string {
	if match := certificatePath.FindStringSubmatch(path); match != nil {
		return match[1]
	}
	return ""
}

type signature struct {
	SignatureVersion string `json:",omitempty"`
	Signature        []byte `json:",omitempty"`
	SigningCertURL   string `json:",omitempty"`
}

// SigningKeys has the RSA keys that sign the messages of SNS subscriptions over HTTP.
type SigningKeys interface {
	// SigningKey returns the current key, and the ID of its certificate: 32 hexadecimal digits.
	SigningKey(context.Context) (key crypto.Signer, certificateID string, err error)
	// Certificate returns a current or earlier certificate, or nil if there is none with this ID.
	Certificate(ctx context.Context, id string) (pem []byte, err error)
}

type signer struct {
	keys          SigningKeys
	version, base string
}

func newSigner(keys SigningKeys, t Topic, base string) *signer {
	return &signer{keys: keys, version: cmp.Or(t.Attributes[signatureVersion], "1"), base: base}
}

func (s *signer) key(ctx context.Context) (crypto.Signer, string, error) {
	key, id, err := s.keys.SigningKey(ctx)
	if err != nil {
		return nil, "", &errcode.Error{Code: errcode.Unavailable, Message: "the signing key is temporarily unavailable", Err: err}
	}
	return key, id, nil
}

// sign signs names and values, which must be in the alphabetical order of the names. A nil signer returns no fields.
func (s *signer) sign(ctx context.Context, fields ...string) (signature, error) {
	if s == nil {
		return signature{}, nil
	}
	key, id, err := s.key(ctx)
	if err != nil {
		return signature{}, err
	}
	algorithm, digest := crypto.SHA1, sha1.New()
	if s.version == "2" {
		algorithm, digest = crypto.SHA256, sha256.New()
	}
	for _, field := range fields {
		_, _ = io.WriteString(digest, field+"\n") // a hash never fails
	}
	value, err := key.Sign(rand.Reader, digest.Sum(nil), algorithm) // PKCS #1 v1.5 is deterministic
	return signature{s.version, value, s.base + certificatePrefix + id + certificateSuffix}, err
}

func (n notification) signedFields() []string {
	fields := []string{"Message", n.Message, "MessageId", n.MessageID}
	if n.Subject != "" {
		fields = append(fields, "Subject", n.Subject)
	}
	return append(fields, "Timestamp", n.Timestamp, "TopicArn", n.TopicArn, "Type", n.Type)
}

// signedDelivery is a subscription of a queue with SignMessages.
type signedDelivery struct {
	*delivery
	keys SigningKeys
	base string
}

// Signer loads the key, and returns a function that signs one message. The result of that function renders only this message.
// The topic's coordinator calls it with the topic's Queue.SQS.
func (d signedDelivery) Signer(ctx context.Context, topic map[string]string) (func(domain.Published) (domain.Subscription, error), error) {
	s := newSigner(d.keys, TopicOf(domain.NewQueue{SQS: topic}), d.base)
	if _, _, err := s.key(ctx); err != nil {
		return nil, err
	}
	return func(m domain.Published) (_ domain.Subscription, err error) {
		signed := *d.delivery
		if c, invalid := sqsqueue.ReadContent(m.Payload); invalid == nil { // otherwise Render fails, which dead-letters the message
			signed.signature, err = s.sign(ctx, newNotification(m, c, d.topicARN, d.unsubscribeURL).signedFields()...)
		}
		return &signed, err
	}, nil
}
