package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/client"
	"dms/mapping/domain"

	"github.com/spf13/cobra"
)

// consumer prints each batch completely before it acknowledges it.
type consumer struct {
	*session
	request          client.Consume
	limit            int
	ack, raw, follow bool
	printed          int
}

func newConsume() *cobra.Command {
	var c consumer
	cmd := call("consume QUEUE [GROUP]", "Consume messages as a member of a consumer group", func(s *session, args []string) error {
		if len(args) == 1 && isARN(args[0]) {
			args = append(args, "sqs")
		}
		switch {
		case len(args) == 1:
			return Usage("missing argument: expected QUEUE GROUP")
		case c.request.Dead && isARN(args[0]):
			return Usage("--dead needs the name of a queue in this project")
		case c.follow && s.changed("max"):
			return Usage("--follow cannot be combined with --max")
		case c.limit < 1:
			return Usage("--max must be at least 1; use --follow for no limit")
		case c.request.Wait == 0:
			return Usage("--wait must be 1s to 60s")
		case c.request.AllOf && len(c.request.MessageTags) == 0:
			return Usage("--all-tags requires --tag")
		case c.request.Dead && len(c.request.MessageTags) > 0:
			return Usage("--tag cannot be combined with --dead, because dead letters are not filtered")
		case c.raw && s.format != "table":
			return errRawFormat
		}
		// Without an acknowledgement or a printed receipt handle, the command only looks at the messages.
		c.request.ReleaseOnTimeout = !c.ack && s.format == "table"
		q, g, err := s.groupOrARN(args[0], args[1])
		if err != nil {
			return err
		}
		c.session = s
		if err = c.consume(s.cmd.Context(), s.newReceiver(q, g)); err != nil && c.printed == 0 {
			return err
		}
		return errors.Join(err, c.finish())
	}, "dms message consume orders billing --ack",
		"dms message consume orders billing --ack --max 500 -o json",
		"dms message consume orders billing --ack --follow --raw")
	cmd.Long = `Consume messages and print their complete bodies. Messages are redelivered after the
visibility timeout unless they are acknowledged, with --ack or "dms message ack".
JSON and YAML output also has the attributes, tags and receipt handle ("handler").
With neither such output nor --ack, the timeout does not count as a failed attempt.

--dead includes the group's dead letters in its dead-letter queue. Those stay visible
to other consumers until they are acknowledged.

QUEUE can be the ARN of a queue that another project shares. GROUP is then "sqs", and
can be omitted.`
	f := cmd.Flags()
	f.IntVar(&c.limit, "max", domain.MaxBatch, "maximum number of messages; above 10, poll until none arrive")
	f.DurationVar(&c.request.Wait, "wait", 3*time.Second, "long-poll timeout, 1s to 60s")
	f.DurationVar(&c.request.AckWait, "ack-wait", 0, "visibility timeout; 0 uses the service's default")
	f.StringSliceVar(&c.request.MessageTags, "tag", nil, "the group's tag filter; repeatable")
	f.BoolVar(&c.request.AllOf, "all-tags", false, "require all tags instead of any")
	f.BoolVar(&c.request.Dead, "dead", false, "consume the group's dead letters")
	f.BoolVar(&c.ack, "ack", false, "acknowledge messages after printing them")
	f.BoolVar(&c.raw, "raw", false, "print only the bodies, each followed by a newline")
	f.BoolVarP(&c.follow, "follow", "f", false, "consume until interrupted")
	return cmd
}

func (c *consumer) consume(ctx context.Context, from *receiver) error {
	for {
		if c.request.Max = domain.MaxBulkReceive; !c.follow {
			c.request.Max = min(domain.MaxBulkReceive, c.limit-c.printed)
		}
		c.request.Meta = !c.raw
		batch, err := from.next(ctx, c.request)
		if err != nil {
			if c.follow && ctx.Err() != nil {
				return nil
			}
			return err
		}
		if len(batch) > 0 {
			if err := c.print(batch); err != nil {
				return err
			}
			c.printed += len(batch)
		}
		if len(batch) > 0 && c.ack {
			if err := from.acknowledge(c.request.Dead, batch); err != nil {
				return fmt.Errorf("printed messages may be redelivered: %w", err)
			}
		}
		if !c.follow && (len(batch) == 0 || c.printed >= c.limit || c.limit <= domain.MaxBatch) {
			return nil
		}
	}
}

var errRawFormat = Usage("--raw cannot be combined with --output")

func deliveryHeader() [][]string { return [][]string{{"ID", "SENT", "BODY"}} }

// deliveryRow has no sequence, because dead letters and redriven messages are delivered under numbers of their own.
func deliveryRow(d api.Delivery) []string {
	return []string{d.Meta.ID, moment(d.Meta.Sent), bodyOf(d.Message.Body)}
}

// print writes a batch. Without --raw and --follow, all batches form one table or list.
func (c *consumer) print(batch []api.Delivery) (err error) {
	switch {
	case c.raw && !isTerminal(c.out):
		var text []byte
		for _, d := range batch {
			text = append(append(text, bodyOf(d.Message.Body)...), '\n')
		}
		_, err = c.out.Write(text)
		return err
	case c.raw, c.follow:
		for _, d := range batch {
			if c.raw {
				err = c.showRaw(d.Message.Body, "\n")
			} else {
				err = c.showNext(format[deliveryFormat](d), deliveryRow(d))
			}
			if err != nil {
				return err
			}
		}
		return nil
	case c.format == "yaml":
		return c.Show(format[[]deliveryFormat](batch), nil)
	case c.format == "json":
		text, err := toJSON(format[[]deliveryFormat](batch))
		if err != nil {
			return err
		}
		if c.printed > 0 {
			text = "," + strings.TrimPrefix(text, "[")
		}
		_, err = io.WriteString(c.out, strings.TrimSuffix(text, "\n]\n")) // finish closes the array
		return err
	}
	var table [][]string
	if c.printed == 0 {
		table = deliveryHeader()
	}
	for _, d := range batch {
		table = append(table, deliveryRow(d))
	}
	return c.Show(nil, table)
}

func (c *consumer) finish() (err error) {
	switch {
	case c.raw, c.follow:
	case c.printed == 0:
		err = c.Show([]api.Delivery{}, deliveryHeader())
	case c.format == "json":
		_, err = io.WriteString(c.out, "\n]\n")
	}
	return err
}

// settle applies each acknowledgement, even after an interrupt, and reports those that were rejected.
func (s *session) settle(queue, group string, dead bool, acks []api.Ack) error {
	var received, stored []api.Ack // they cannot share a request
	for _, ack := range acks {
		if _, ok := api.ParseStoredLetter(ack.Handler); ok {
			stored = append(stored, ack)
		} else {
			received = append(received, ack)
		}
	}
	return errors.Join(s.settleEach(queue, group, dead, received), s.settleEach(queue, group, dead, stored))
}

func (s *session) settleEach(queue, group string, dead bool, acks []api.Ack) error {
	if len(acks) == 0 {
		return nil
	}
	result, err := s.Acknowledge(context.WithoutCancel(s.cmd.Context()), queue, group, dead, api.Acks{Entries: acks, Independent: true})
	for i, o := range result.Results {
		if o.Status != "success" {
			err = errors.Join(err, fmt.Errorf("receipt handle %d of %d: %s: %s", i+1, len(acks), o.Code, o.Message))
		}
	}
	return err
}

func newSettle(name, short, status string) *cobra.Command {
	var dead bool
	var delay time.Duration
	var reason string
	cmd := call(name+" QUEUE GROUP HANDLE...", short, func(s *session, args []string) error {
		q, g, err := s.groupOrARN(args[0], args[1])
		if err != nil {
			return err
		}
		var acks []api.Ack
		for _, handle := range args[2:] {
			acks = append(acks, api.Ack{Handler: handle, Status: &status, Delay: api.UnlessZero(client.Seconds(delay)), Reason: api.UnlessZero(reason)})
		}
		return s.settle(q, g.ID, dead, acks)
	}, "dms message "+name+` orders billing "$HANDLE"`)
	cmd.Flags().BoolVar(&dead, "dead", false, "the receipt handles belong to dead letters")
	if status != "success" {
		cmd.Flags().DurationVar(&delay, "delay", 0, "delay before redelivery")
	}
	if status == "fail" {
		cmd.Flags().StringVar(&reason, "reason", "", "failure reason, stored with the dead letter")
		allowEmpty(cmd, "reason")
	}
	return cmd
}
