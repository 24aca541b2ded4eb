package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"slices"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/client"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"

	"github.com/spf13/cobra"
)

const (
	// linger is how long an incomplete batch waits for more input.
	linger = 50 * time.Millisecond
	// maxBatchSize leaves room for the commas and the enclosing object.
	maxBatchSize = domain.MaxBulkBytes - 2*domain.MaxBulkSend
	// maxImported is the largest request of an import, which no message can exceed.
	maxImported = domain.MaxBulkBytes + 128<<10
)

func newSend() *cobra.Command {
	var b sender
	var attributes, files []string
	var dedupID string
	var schedule scheduleFlags
	cmd := call("send QUEUE [BODY...]", "Send messages", func(s *session, args []string) (err error) {
		if len(files) > 0 && len(args) > 1 {
			return Usage("--file cannot be combined with BODY arguments")
		}
		if inputs := slices.Concat(args[1:], files); slices.Contains(inputs[slices.Index(inputs, "-")+1:], "-") {
			return Usage(`"-" is given twice, but standard input can be read only once`)
		}
		if dedupID != "" && (len(args)-1+len(files) != 1 || slices.Contains(args[1:], "-")) {
			return Usage("--dedup-id identifies one message: give one BODY, or one --file")
		}
		if b.template.Attributes, err = parseAttributes(attributes); err != nil {
			return err
		}
		if err := checkText(b.template.GroupKey, false); err != nil {
			return Usage("--group-key: " + err.Error())
		}
		if err := schedule.apply(s, &b.template); err != nil {
			return err
		}
		q, err := s.queueOrARN(args[0])
		if err != nil {
			return err
		}
		b.parse, b.queueLimit = b.parseBody, int(q.MaxBytes)
		b.send = func(ctx context.Context, batch []client.Message) ([]api.Sent, error) {
			if len(batch) > 1 {
				return s.SendBulk(context.WithoutCancel(ctx), q.ID, batch...)
			}
			ctx = deduplicate(ctx, q, &batch[0], dedupID)
			return s.Send(context.WithoutCancel(ctx), q.ID, batch...)
		}
		return b.run(s, bodies(args[1:], files, s.cmd.InOrStdin()))
	}, `dms message send orders "first order" -a priority=high`,
		`dms message send orders --json < orders.jsonl`,
		`dms message send orders --json --file order.json`,
		`dms message send payments.fifo "pay 18" --group-key customer-7 --dedup-id order-18`)
	cmd.Long = `Send one message per BODY argument, per --file, or per line of standard input,
which is read without BODY or for the BODY "-". QUEUE can be the ARN of a queue or
topic that another project shares.

Input must be UTF-8, or UTF-16 with a byte order mark. Lines may end in LF or CRLF
(or CR, if there is no LF), and blank lines are skipped. With --file, line endings
and blank lines are preserved. JSON values are stored exactly as written.

Sending stops at the first error. The count is always the number of messages that
the service confirmed, and the error names the input to resume from.`
	f := cmd.Flags()
	f.StringArrayVarP(&attributes, "attribute", "a", nil, "attribute as `name=value`; repeatable")
	f.StringArrayVar(&files, "file", nil, "send this `file` as one message (- for standard input); repeatable")
	f.StringSliceVar(&b.template.MessageTags, "tag", nil, "message tag; repeatable")
	f.StringVar(&b.template.GroupKey, "group-key", "", "group key; FIFO queues preserve order within a key")
	schedule.addTo(cmd)
	f.StringVar(&dedupID, "dedup-id", "", dedupUsage)
	f.BoolVar(&b.printIDs, "ids", false, `print the ID of each message, and the count on standard error`)
	f.BoolVar(&b.isJSON, "json", false, "treat bodies as JSON instead of text")
	return cmd
}

type scheduleFlags struct {
	delay time.Duration
	at    string
}

func (o *scheduleFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&o.delay, "delay", 0, "delay before the messages become visible, up to 366d, instead of a standard queue's own")
	cmd.Flags().StringVar(&o.at, "at", "", "`time` at which the messages become visible, such as 2030-01-31T09:00:00+01:00")
}

func (o *scheduleFlags) apply(s *session, m *client.Message) (err error) {
	for name := range m.Attributes {
		if sqsqueue.IsReserved(name) {
			return Usage("the attribute " + name + " has the reserved prefix DMS.; to schedule a message, use --delay or --at")
		}
	}
	if m.Delay, m.NoDelay = o.delay, s.changed("delay"); s.changed("at") {
		if m.DeliverAt, err = time.Parse(time.RFC3339, o.at); err != nil || m.NoDelay {
			return Usage("--at must be " + domain.ScheduleRule + ", and cannot be combined with --delay")
		}
	}
	return nil
}

const dedupUsage = "store the message once if the command is repeated with this `ID` within two minutes (SQS and SNS FIFO: five)"

// deduplicate applies --dedup-id to a single message: as the SQS or SNS ID on a FIFO queue, else as an idempotency key.
func deduplicate(ctx context.Context, q api.Queue, m *client.Message, id string) context.Context {
	switch {
	case id == "":
	case q.Mode == string(domain.FIFO):
		m.DeduplicationID = id
	default:
		return client.WithKey(ctx, id)
	}
	return ctx
}

func bodies(args, files []string, stdin io.Reader) iter.Seq[input] {
	if len(args)+len(files) == 0 {
		return readLines(stdin)
	}
	return func(yield func(input) bool) {
		for i, text := range args {
			inputs := slices.Values([]input{{"body " + number(i+1), text, checkText(text, false)}})
			if text == "-" {
				inputs = readLines(stdin)
			}
			for in := range inputs {
				if !yield(in) {
					return
				}
			}
		}
		for _, path := range files {
			if text, err := readFile(path, stdin); !yield(input{"file " + path, text, err}) {
				return
			}
		}
	}
}

// sender batches messages by count, size and time. It prepares a batch while the previous one is sent.
type sender struct {
	parse func(text string) (client.Message, error)
	// send lets a request finish after an interrupt, so that the count is exact.
	send func(context.Context, []client.Message) ([]api.Sent, error)

	queueLimit int // the queue's max_bytes, of which a batch takes at most a quarter; 0 if it has none

	template client.Message
	isJSON   bool
	printIDs bool
	progress *progress

	batch   []client.Message
	origins []string   // of the batch's messages
	size    int        // encoded size of the batch
	sending chan error // gets the result of the request under way; nil without one
	sent    int        // messages confirmed by the service
	ids     []string   // of those messages, if printIDs is set
}

func (b *sender) run(s *session, all iter.Seq[input]) error {
	b.progress = newProgress(s.cmd)
	err := b.sendAll(s.cmd.Context(), all)
	err = cmp.Or(b.await(), err) // the request under way has earlier messages
	b.progress.clear()
	if err != nil {
		err = fmt.Errorf("after %s: %w", Counted(b.sent, "message"), err)
	}
	result, table := map[string]any{"sent": b.sent}, [][]string{{fmt.Sprintf("%d sent", b.sent)}}
	if b.printIDs {
		if result["ids"], table = append([]string{}, b.ids...), [][]string{}; s.format == "table" {
			s.cmd.PrintErrf("%d sent\n", b.sent)
		}
	}
	for _, id := range b.ids {
		table = append(table, []string{id})
	}
	return errors.Join(err, s.Show(result, table))
}

func (b *sender) sendAll(ctx context.Context, all iter.Seq[input]) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	inputs := make(chan input, 8)
	go func() { // not awaited: a read from stdin cannot be interrupted
		defer close(inputs)
		for in := range all {
			select {
			case inputs <- in:
			case <-ctx.Done():
				return
			}
		}
	}()
	var due <-chan time.Time
	for {
		var err error
		select {
		case in, ok := <-inputs:
			if !ok {
				return cmp.Or(b.flush(ctx), b.await(), context.Cause(ctx))
			}
			if err = b.add(ctx, in); len(b.batch) == 1 {
				due = time.After(linger)
			}
		case err = <-b.sending:
			b.sending = nil
		case <-due:
			err = b.flush(ctx)
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
		if err != nil {
			return err
		}
	}
}

func (b *sender) parseBody(text string) (client.Message, error) {
	m := b.template
	if m.Body = text; b.isJSON {
		var raw json.RawMessage
		if err := json.Unmarshal([]byte(text), &raw); err != nil {
			return m, fmt.Errorf("invalid JSON in %.40q: %w (expected one value per line, or per --file)", text, err)
		}
		m.Body = raw
	}
	return m, nil
}

// add appends a message to the batch. If the input is invalid, it sends the messages before it.
func (b *sender) add(ctx context.Context, in input) error {
	m, invalid := b.parse(in.text)
	encoded, err := m.MarshalJSON()
	if len(encoded) > maxImported {
		err = fmt.Errorf("the message has %s, but DMS stores at most 2 MiB", byteSize(int64(len(encoded))))
	}
	if err = cmp.Or(in.err, invalid, err); err != nil {
		return cmp.Or(b.flush(ctx), fmt.Errorf("%s: %w", in.origin, err))
	}
	// A message that may be too large starts a batch, so that its rejection spares the earlier ones.
	if len(b.batch) == domain.MaxBulkSend || b.size+len(encoded) > min(cmp.Or(b.queueLimit/4, maxBatchSize), maxBatchSize) || len(encoded) > domain.MaxMessageSize {
		if err := b.flush(ctx); err != nil {
			return err
		}
	}
	b.batch, b.origins, b.size = append(b.batch, m), append(b.origins, in.origin), b.size+len(encoded)
	return nil
}

func (b *sender) await() (err error) {
	if b.sending != nil {
		err, b.sending = <-b.sending, nil
	}
	return err
}

// flush starts to send the batch, once the previous one is stored.
func (b *sender) flush(ctx context.Context) error {
	if err := cmp.Or(b.await(), context.Cause(ctx)); err != nil || len(b.batch) == 0 {
		return err
	}
	batch, origins, done := b.batch, b.origins, make(chan error, 1)
	b.batch, b.origins, b.size, b.sending = nil, nil, 0, done
	go func() { done <- b.store(ctx, batch, origins) }()
	return nil
}

func (b *sender) store(ctx context.Context, batch []client.Message, origins []string) error {
	results, err := b.send(ctx, batch)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Status < http.StatusInternalServerError {
		return fmt.Errorf("nothing was stored from %s on: %w", origins[0], err)
	}
	if err == nil && len(results) != len(batch) {
		err = fmt.Errorf("the response has %s", Counted(len(results), "result"))
	}
	if err != nil {
		return fmt.Errorf("%d more, from %s on, may or may not be stored: %w", len(batch), origins[0], err)
	}
	var failures []string
	for i, r := range results {
		if r.State == 0 {
			if b.sent++; b.printIDs {
				b.ids = append(b.ids, r.ID)
			}
		} else {
			failures = append(failures, origins[i]+": "+api.Value(r.Error))
		}
	}
	if len(failures) == len(batch) && len(batch) > domain.MaxBatch {
		failures = []string{"all from " + failures[0]}
	}
	if len(failures) > 0 {
		return fmt.Errorf("stopped after %s; not confirmed:\n  %s", origins[len(origins)-1], strings.Join(failures, "\n  "))
	}
	b.progress.update("%d sent", b.sent)
	return nil
}
