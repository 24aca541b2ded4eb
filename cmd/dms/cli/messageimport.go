package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"dms/facade/api"
	"dms/facade/client"
	"dms/tenancy/base/tick"

	"github.com/spf13/cobra"
)

// transferRetry is how long an import or export retries a request. It is within the window of an Idempotency-Key.
const transferRetry = 45 * time.Second

func newMessageImport() *cobra.Command {
	var first int
	var groupKey string
	cmd := call("import QUEUE FILE", "Send the messages in an export, or in the output of an SQS client", func(s *session, args []string) error {
		if err := checkText(groupKey, false); err != nil {
			return Usage("--group-key: " + err.Error())
		}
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
		b := sender{queueLimit: int(q.MaxBytes)}
		b.parse = func(text string) (client.Message, error) {
			m, err := parseMessage(text)
			m.GroupKey = cmp.Or(m.GroupKey, groupKey)
			return m, err
		}
		b.send = func(ctx context.Context, batch []client.Message) ([]api.Sent, error) {
			keyed := client.WithKey(context.WithoutCancel(ctx), rand.Text())
			return retryTransient(ctx, func() ([]api.Sent, error) { return s.Import(keyed, q.ID, batch...) })
		}
		return b.run(s, readMessageFile(in, first))
	}, "dms message import orders orders.jsonl", "dms message import orders orders.jsonl --from-line 52001",
		"dms message import orders received.json --group-key default")
	cmd.Long = `Send the messages in FILE (- for standard input) in order, up to 1,000 per request.
The file can have any size. Each line is a JSON object with "body", and optionally
"attributes", "tags", "group_key" and "delay_time" (milliseconds). Exports of the CLI
and the console have this form, and "dms message list -o json" is accepted too.
Messages get new IDs and timestamps.

FILE can also hold the output of one or more runs of
  aws sqs receive-message --attribute-names All --message-attribute-names All
or single messages from it, indented or not. They keep their typed attributes, their
trace header and their MessageGroupId, which becomes the group key.

Transient errors are retried without creating duplicates. Any other error stops the
import and names the line to resume from.`
	cmd.Flags().IntVar(&first, "from-line", 1, "start at this line")
	cmd.Flags().StringVar(&groupKey, "group-key", "", "group key for messages that have none")
	allowEmpty(cmd, "group-key")
	return cmd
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
		if !transient || time.Until(end) < wait || !tick.Sleep(ctx, wait) {
			return result, err
		}
	}
}
