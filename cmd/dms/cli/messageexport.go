package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/client"
	"dms/mapping/domain"

	"github.com/spf13/cobra"
)

// exportPage is the largest page of a peek.
const exportPage = 200

type messageExport struct {
	*session
	lines    *bufio.Writer
	file     *os.File // nil for standard output
	progress *progress
	written  int
}

func newMessageExport() *cobra.Command {
	var from source
	var consume bool
	cmd := call("export QUEUE FILE", "Write messages to a JSON Lines file", func(s *session, args []string) error {
		if consume && from.group == "" {
			return Usage("--consume requires --group")
		}
		q, g, err := from.resolve(s, args[0])
		if err != nil {
			return err
		}
		e := messageExport{session: s, lines: bufio.NewWriter(s.out), progress: newProgress(s.cmd)}
		if args[1] != "-" {
			if e.file, err = os.OpenFile(args[1], os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
				return err
			}
			defer e.file.Close() //nolint:errcheck // commit has synced it
			e.lines.Reset(e.file)
		} else if isTerminal(s.out) {
			return Usage(`standard output is a terminal; name a file, or use "dms message list"`)
		}
		if consume {
			err = e.drain(s.cmd.Context(), q, from, g)
		} else {
			err = e.browse(s.cmd.Context(), q, from, g.ID)
		}
		e.progress.clear()
		if err = errors.Join(err, e.commit()); err != nil {
			return fmt.Errorf("the export is incomplete: %w", err)
		}
		if e.file == nil {
			return nil
		}
		return s.Show(map[string]int{"exported": e.written}, [][]string{{fmt.Sprintf("%d exported", e.written)}})
	}, "dms message export orders orders.jsonl", "dms message export orders failed.jsonl --group billing --dead --consume")
	cmd.Long = `Write messages to a new FILE (- for standard output), oldest first, in the format of
"dms message import". The queue can have any size, and is not changed.

With --consume, messages are consumed in batches of 100 until none arrive. A batch is
acknowledged after it is synced to FILE, so a failure can repeat messages but not lose them.
The command fails if the group has messages that it could not receive.`
	from.flags(cmd)
	cmd.Flags().BoolVar(&consume, "consume", false, "consume and acknowledge the messages of --group")
	return cmd
}

// browse omits messages that are sent meanwhile, or it might never end.
func (e *messageExport) browse(ctx context.Context, queue string, from source, group string) error {
	p, began := client.Peek{Newest: true, Limit: 1, LastSequence: true}, time.Now()
	peek := func() (api.Page, error) { return e.Peek(ctx, queue, p) }
	newest, err := retryTransient(ctx, peek)
	if err != nil {
		return err
	}
	bounded := newest.LastSequence != nil && !from.dead && !from.delayed
	p = client.Peek{Source: from.name(), Group: group, Limit: exportPage}
	for {
		page, err := retryTransient(ctx, peek)
		if err != nil {
			return err
		}
		for _, m := range page.Messages {
			// A redriven message keeps its sequence, which can be that of an earlier queue with this name.
			if bounded && m.Sequence > *newest.LastSequence && m.Sent.After(began) {
				return nil
			}
			out := client.Message{Body: m.Body, Attributes: anyValues(m.Attributes), MessageTags: m.MessageTags, GroupKey: m.GroupKey}
			if from.delayed && !m.Due.IsZero() {
				out.Delay, out.NoDelay = min(max(time.Until(m.Due), 0), domain.MaxDelay), true
			}
			if err := e.write(m.ID, m.Sent, out); err != nil {
				return err
			}
		}
		if p.Cursor = page.Next; p.Cursor == "" {
			return nil
		}
	}
}

func (e *messageExport) drain(ctx context.Context, queue string, from source, g api.Group) error {
	req := client.Consume{Dead: from.dead, Max: domain.MaxBulkReceive, Meta: true, AckWait: 2 * time.Minute}
	if !from.dead { // a poll must repeat the group's filter
		req.MessageTags, req.AllOf = g.Tags, g.TagType == "and"
	}
	r := e.newReceiver(queue, g)
	for lastPoll := false; ; {
		// A poll is not retried: a lost batch would stay in flight, and the export would seem complete without it.
		batch, err := r.next(ctx, req)
		if err != nil {
			return err
		}
		if len(batch) == 0 {
			switch left, err := r.unsettled(ctx, from.dead); {
			case err != nil || left == 0:
				return err
			case lastPoll:
				return fmt.Errorf("%d exported, but the group still has %s that could not be received: in flight to another consumer, "+
					"or waiting behind such a message or a retry delay; export again later", e.written, Counted(left, "message"))
			}
			lastPoll = true // the messages may have arrived after the poll
			continue
		}
		lastPoll = false
		for _, d := range batch {
			m := d.Message
			out := client.Message{Body: m.Body, Attributes: anyValues(m.Attributes), MessageTags: append(m.MessageTags, d.Meta.MessageTags...), GroupKey: m.GroupKey}
			if err := e.write(d.Meta.ID, d.Meta.Sent, out); err != nil {
				return err
			}
		}
		if err := e.commit(); err != nil {
			return err
		}
		if err := r.acknowledge(from.dead, batch); err != nil {
			return fmt.Errorf("exported messages may be redelivered: %w", err)
		}
	}
}

// flattenJSON is safe for JSON, which has line breaks only between tokens.
var flattenJSON = strings.NewReplacer("\n", " ", "\r", " ")

func (e *messageExport) write(id string, sent time.Time, m client.Message) error {
	text, err := m.MarshalJSON()
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(e.lines, `{"id":%q,"sent":%q,%s`+"\n", id, sent.Format(time.RFC3339Nano), flattenJSON.Replace(string(text[1:])))
	e.written++
	e.progress.update("%d exported", e.written)
	return err
}

func (e *messageExport) commit() error {
	if err := e.lines.Flush(); err != nil || e.file == nil {
		return err
	}
	return e.file.Sync()
}
