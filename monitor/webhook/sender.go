package webhook

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

const (
	timeout     = 5 * time.Second
	maxResponse = 64 << 10 // bytes of a response that are read
	MaxBody     = 64 << 10 // bytes of a notification
)

type Message struct {
	ID     string // the same for every attempt
	URL    string
	Secret []byte
	Body   []byte // CloudEvents in JSON
}

// Sender sends notifications. It is safe for concurrent use.
type Sender struct {
	guard         guard
	secure, plain *http.Client
	now           func() time.Time
}

type Options struct {
	Allowed []Allowed
	TLS     *tls.Config      // nil is the system's certificates
	Now     func() time.Time // nil is time.Now
}

func New(o Options) *Sender {
	g := guard{o.Allowed}
	config := cmp.Or(o.TLS, new(tls.Config)).Clone()
	config.NextProtos = []string{"h2", "http/1.1"}
	client := func(plain bool) *http.Client {
		dialer := &net.Dialer{Timeout: timeout, Control: g.control(plain)}
		return &http.Client{
			Timeout: timeout,
			// A redirect is not followed, and counts as a failure.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
			Transport: &http.Transport{
				// A proxy could connect to forbidden addresses.
				Proxy: nil, DialContext: recording(dialer.DialContext), DialTLSContext: recording((&tls.Dialer{NetDialer: dialer, Config: config}).DialContext),
				DisableKeepAlives: true, MaxResponseHeaderBytes: maxResponse, ForceAttemptHTTP2: true,
			},
		}
	}
	s := &Sender{guard: g, secure: client(false), plain: client(true), now: o.Now}
	if s.now == nil {
		s.now = time.Now
	}
	return s
}

// Send makes one attempt; only 2xx is a success. Tenants read the error, so it reveals nothing about what is behind the address.
func (s *Sender) Send(ctx context.Context, m Message) error {
	u, err := parse(m.URL)
	if err != nil {
		return err
	}
	if len(m.Body) > MaxBody {
		return fmt.Errorf("the notification has %d bytes, more than %d", len(m.Body), MaxBody)
	}
	req, err := newPost(ctx, m.URL, m.Body)
	if err != nil {
		return ErrForbidden
	}
	req.Header.Set("Content-Type", "application/cloudevents+json")
	setSignature(req.Header, m.Secret, m.ID, s.now(), m.Body)
	client := s.secure
	if u.Scheme == "http" {
		client = s.plain
	}
	res, err := new(exchange).do(req, client.Do)
	switch {
	case err == nil:
	case errors.Is(err, ErrForbidden):
		return ErrForbidden
	case ctx.Err() != nil:
		return fmt.Errorf("the attempt was cancelled: %w", context.Cause(ctx))
	default:
		if timed, ok := errors.AsType[net.Error](err); ok && timed.Timeout() {
			return fmt.Errorf("no response within %v", timeout)
		}
		return errors.New("connection failed")
	}
	defer res.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(res.Body, maxResponse)) // so that the other side can finish
	if res.StatusCode < 200 || res.StatusCode > 299 {
		return fmt.Errorf("the webhook returned status %d", res.StatusCode)
	}
	return nil
}
