package backup

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"dms/deploy/backup/backupstore"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"
)

// Client takes backups of a service, and restores them there.
type Client struct {
	// URL is that of the API of any node, or of a load balancer.
	URL        string
	HTTP       *http.Client
	Credential *Credential
	// Key encrypts the backups that the client takes. If it is nil, they are unencrypted.
	Key *Key
	// Notify receives progress lines and notices for the operator.
	Notify func(string)
	// Hold makes RestoreProject leave the project held: it calls no endpoint until an operator activates it.
	Hold bool

	// A Move sets these on its copies of the clients.
	temporary bool          // the backup is not kept, so it does not count as the project's latest
	incoming  *IncomingMove // see RestoreRequest.Move
	copyID    string        // see copyHeader

	patient bool // the node may work on a request for long; see watchdog.watch
}

// errRejected means that a retry would get the same response.
var errRejected = errors.New("rejected")

// isFinal reports whether retrying a request is pointless.
func isFinal(err error) bool {
	return errors.Is(err, errRejected) || errors.Is(err, backupstore.ErrUnresponsive)
}

// withPatience returns a client for the requests of a restore or a freeze.
func (c *Client) withPatience() *Client {
	patient := *c
	patient.patient = true
	return &patient
}

// unauthorized marks a credential that a node has rejected.
type unauthorized struct{ error }

func (c *Client) newRequest(ctx context.Context, method, path string, body io.Reader) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(c.URL, "/")+Path+path, body)
	if err != nil {
		return nil, err
	}
	if c.copyID != "" {
		r.Header.Set(copyHeader, c.copyID)
	}
	c.Credential.sign(r)
	return r, nil
}

func (c *Client) send(r *http.Request) (*http.Response, error) {
	client := *c.HTTP // which the caller may have set
	client.CheckRedirect = backupstore.NoRedirect
	return client.Do(r)
}

// do sends a request below Path, and returns the response if it is a success. The caller closes its body.
func (c *Client) do(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	r, err := c.newRequest(ctx, method, path, body)
	if err != nil {
		return nil, err
	}
	response, err := c.sendWatched(r, c.patient)
	if err != nil || response.StatusCode == http.StatusOK {
		return response, err
	}
	defer response.Body.Close() //nolint:errcheck // it is of no use any more
	var why struct {
		Message string `json:"detail"`
	}
	text, err := io.ReadAll(io.LimitReader(response.Body, 1<<16))
	if err == nil && json.Unmarshal(text, &why) != nil || why.Message == "" {
		why.Message = "the response is not from a DMS node"
	}
	err = fmt.Errorf("%s: %s", response.Status, why.Message)
	if response.StatusCode == http.StatusUnauthorized {
		err = unauthorized{err}
	}
	if response.StatusCode < http.StatusInternalServerError {
		err = fmt.Errorf("%w: %w", errRejected, err)
	}
	return nil, err
}

// ask is exchange with a JSON body. A GET request has no body.
func (c *Client) ask(ctx context.Context, method, path string, in, out any) error {
	if method == http.MethodGet {
		return c.exchange(ctx, method, path, nil, out)
	}
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	return c.exchange(ctx, method, path, bytes.NewReader(body), out)
}

func (c *Client) exchange(ctx context.Context, method, path string, body io.Reader, out any) error {
	response, err := c.do(ctx, method, path, body)
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // it was read
	return json.NewDecoder(response.Body).Decode(out)
}

// A restore moves the stored times of messages, but must not change the IDs that derive from them. See DESIGN.md.

func (v *Verified) hasTargets() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(v.queues)), func(q *savedQueue) bool { return q.record.HasTargets() })
}

// drainedQueue returns the source queue if a record is that of a running SQS move task.
func drainedQueue(record jsclient.Message) (domain.QueueID, bool) {
	var job schema.Job
	if !strings.HasPrefix(record.Subject, schema.CtlPrefix+"job.") || json.Unmarshal(record.Payload, &job) != nil {
		return "", false
	}
	return job.Queue, job.Request.Queued && !job.Ended()
}

// recordTime adds the headers that keep the IDs of a message when a restore that began at the given time moves its time.
func (v *Verified) recordTime(m *jsclient.Message, began time.Time) {
	q := v.queues[schema.QueueInSubject(m.Subject)]
	if q == nil || v.only != nil { // a single queue gets new IDs anyway
		return
	}
	_, queued := schema.QueueOfSubject(m.Subject)
	if q.record.HasTargets() && (queued || schema.RedrivenGroup(m.Subject) != "") {
		m.Header[schema.HeaderFirstStored] = schema.OriginHeader(schema.FirstStored(*m))
	}
	if queued {
		schema.AliasClientID(m, q.stream.Config.Duplicates, began)
	}
	if q.draining && queued {
		m.Header[schema.HeaderOrigin] = schema.OriginHeader(schema.OriginOf(*m))
	}
}

// moveTime keeps a message of a stream with a retention period from expiring on arrival.
func (r *rewriter) moveTime(m *jsclient.Message) {
	r.recordTime(m, r.now)
	m.Stored = m.Stored.Add(r.age)
	if !r.keepsIDs {
		m.Header.Del(schema.HeaderFirstStored)
	}
}

// addPart stores a part and appends it to its stream. It must not keep data.
type addPart func(ctx context.Context, s *Stream, p Part, data []byte) error

// receivedFrame is a frame with its part, or the error that ends the response.
type receivedFrame struct {
	frame
	data []byte
	err  error
}

// readFrames applies a node's response to the streams of p, and returns its last frame. It reads one frame ahead, so the node does
// not wait while a part is encrypted and stored. The caller must close the response, which ends that read.
func readFrames(ctx context.Context, response io.Reader, p *Project, add addPart) (frame, error) {
	received, done := make(chan receivedFrame), make(chan struct{})
	defer close(done)
	go receiveFrames(bufio.NewReaderSize(response, 1<<16), received, done)
	for {
		f := <-received
		if f.err != nil || f.End != nil {
			return f.frame, f.err
		}
		p.fingerprint = "" // the streams no longer match it
		s := p.stream(f.Stream)
		if f.Restart {
			*s = Stream{Config: s.Config}
		} else if err := add(ctx, s, Part{Size: f.Size, Sum: f.Sum, Last: f.Last, Stored: f.Stored}, f.data); err != nil {
			return f.frame, fmt.Errorf("%w: %w", errStore, err)
		}
	}
}

// receiveFrames alternates between two buffers. The channel is unbuffered, so its reader has finished with one when it takes the other.
func receiveFrames(body *bufio.Reader, received chan<- receivedFrame, done <-chan struct{}) {
	var buffers [2][]byte
	for i := 0; ; i = 1 - i {
		f, err := readFrame(body, &buffers[i])
		select {
		case received <- receivedFrame{f, buffers[i], err}:
		case <-done:
			return
		}
		if err != nil || f.End != nil {
			return
		}
	}
}

// readFrame reads the next frame, and its part into a buffer that it resizes.
func readFrame(body *bufio.Reader, part *[]byte) (f frame, _ error) {
	line, err := body.ReadBytes('\n')
	if err != nil {
		return f, noEnd(err)
	}
	if err := json.Unmarshal(line, &f); err != nil {
		return f, err
	}
	switch {
	case f.Error != "":
		return f, fmt.Errorf("%w: %s", errNodeFailed, f.Error)
	case f.End != nil, f.Restart:
		return f, nil
	case f.Size < 1 || f.Size > maxFrame:
		return f, fmt.Errorf("invalid part size %d", f.Size)
	}
	*part = slices.Grow((*part)[:0], int(f.Size))[:f.Size]
	if _, err := io.ReadFull(body, *part); err != nil {
		return f, noEnd(err)
	}
	if sum(*part) != f.Sum {
		return f, errors.New("checksum mismatch in data received from the node")
	}
	return f, nil
}
