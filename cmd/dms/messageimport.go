package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"dms/facade/client"
	"dms/mapping/dms"

	"github.com/spf13/cobra"
)

// transferRetry is how long an import or export retries a request. It is within the window of an Idempotency-Key.
const transferRetry = 45 * time.Second

func newMessageImport() *cobra.Command {
	var first int
	cmd := call("import QUEUE FILE", "Send the messages in a JSON Lines file", func(s *session, args []string) error {
		q, err := s.queue(args[0])
		if err != nil {
			return err
		}
		in := s.cmd.InOrStdin()
		if args[1] != "-" {
			f, err := os.Open(args[1])
			if err != nil {
				return err
			}
			defer f.Close() //nolint:errcheck // read only
			in = f
		}
		const envelope = 2 * dms.MaxBulkSend // commas and the enclosing object
		b := sender{maxCount: dms.MaxBulkSend, maxSize: dms.MaxBulkBytes - envelope, parse: parseMessageLine}
		b.send = func(ctx context.Context, batch []client.Message) ([]client.Sent, error) {
			keyed := client.WithKey(context.WithoutCancel(ctx), rand.Text())
			return retryTransient(ctx, func() ([]client.Sent, error) { return s.SendBulk(keyed, q.ID, batch...) })
		}
		return b.run(s, readLinesFrom(in, first))
	}, "dms message import orders orders.jsonl", "dms message import orders orders.jsonl --from-line 52001")
	cmd.Long = `Send the messages in FILE (- for standard input) in order, up to 1,000 per request.
The file can have any size. Each line is a JSON object with "body", and optionally
"attributes", "tags", "group_key" and "delay_time" (milliseconds). Exports of the CLI
and the console have this form. Messages get new IDs and timestamps.

Transient errors are retried without creating duplicates. Any other error stops the
import and names the line to resume from.`
	cmd.Flags().IntVar(&first, "from-line", 1, "start at this line")
	return cmd
}

// parseMessageLine rejects unknown fields, so that no data is dropped silently.
func parseMessageLine(text string) (client.Message, error) {
	var line struct {
		Body         json.RawMessage
		Attributes   map[string]json.RawMessage
		Tags, Labels []string
		GroupKey     string `json:"group_key"`
		Delay        uint32 `json:"delay_time"`

		ID, Sequence, Sent json.RawMessage // of an export; ignored
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	err := d.Decode(&line)
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		err = fmt.Errorf("unexpected %s in %s", e.Value, cmp.Or(strings.ToLower(e.Field), "the line"))
	}
	if _, end := d.Token(); err == nil && end != io.EOF {
		err = errors.New("unexpected text after the object")
	}
	if err == nil && (line.Body == nil || string(line.Body) == "null") {
		err = errors.New(`"body" is missing`)
	}
	if err != nil {
		return client.Message{}, fmt.Errorf(`%w (expected one {"body": ...} object per line; for bare bodies, use "dms message send")`, err)
	}
	return client.Message{
		Body: line.Body, Attributes: anyValues(line.Attributes), Labels: append(line.Tags, line.Labels...),
		GroupKey: line.GroupKey, Delay: time.Duration(line.Delay) * time.Millisecond,
	}, nil
}

func anyValues(raw map[string]json.RawMessage) map[string]any {
	values := make(map[string]any, len(raw))
	for name, value := range raw {
		values[name] = value
	}
	return values
}

// retryTransient repeats a request after 429, 5xx and network errors. If an attempt had an unknown outcome, the error is
// that attempt's: a later rejection does not prove that nothing happened.
func retryTransient[T any](ctx context.Context, request func() (T, error)) (T, error) {
	var unknown error
	for end := time.Now().Add(transferRetry); ; {
		result, err := request()
		if err == nil {
			return result, nil
		}
		wait, transient := time.Second, true
		e, responded := errors.AsType[*client.Error](err)
		if responded {
			wait = max(wait, e.RetryAfter)
		}
		if !responded || e.Status >= http.StatusInternalServerError {
			unknown = err
		} else if transient = e.Status == http.StatusTooManyRequests; unknown != nil {
			err = fmt.Errorf("%w; the retry failed: %v", unknown, err)
		}
		if !transient || time.Until(end) < wait {
			return result, err
		}
		select {
		case <-ctx.Done():
			return result, err
		case <-time.After(wait):
		}
	}
}
