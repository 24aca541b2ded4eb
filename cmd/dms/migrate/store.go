package migrate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/client"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/arn"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// maxLeft is how many messages a queue's move leaves at the source, and keeps hidden there, before it stops.
const maxLeft = 1000

type message struct {
	identity identity
	id, key  string
	handle   *string
	json     []byte // an api.NewMessage
	stored   bool
}

// convert encodes the message that SendMessage would have stored. DMS deduplicates it by its identity.
func (q *queueMove) convert(in types.Message, id identity) (*message, error) {
	c := sqsqueue.Content{
		Body: aws.ToString(in.Body), Attributes: make(sqsqueue.MessageAttributes), Trace: in.Attributes[sqsqueue.TraceHeader],
		GroupID: in.Attributes["MessageGroupId"], DeduplicationID: in.Attributes["MessageDeduplicationId"],
	}
	m := &message{identity: id, id: aws.ToString(in.MessageId), key: c.GroupID, handle: in.ReceiptHandle}
	if m.id == "" || q.fifo() && m.key == "" {
		return nil, errors.New("the source returned a message without its MessageId or MessageGroupId")
	}
	for name, a := range in.MessageAttributes {
		c.Attributes[name] = sqsqueue.MessageAttribute{DataType: aws.ToString(a.DataType), StringValue: a.StringValue, BinaryValue: a.BinaryValue}
	}
	payload, err := c.Payload()
	if err != nil {
		return nil, err
	}
	m.json = payload[:len(payload)-1]
	if failedIn, _ := arn.Parse(in.Attributes["DeadLetterQueueSourceArn"]); q.deadLetterSources[failedIn.Resource] {
		m.json = fmt.Appendf(m.json, `,"dead_letter_source":%q`, failedIn.Resource)
	}
	m.json = fmt.Appendf(m.json, `,"source_id":"%x"}`, id[:])
	return m, nil
}

// storeAll stores batches until their channel is closed. After a failure or an interrupt it stores no more.
func (q *queueMove) storeAll(ctx context.Context) {
	for first := range q.batches {
		batches, all := []batch{first}, slices.Clone(first.messages)
		for range len(q.batches) {
			b := <-q.batches
			batches, all = append(batches, b), append(all, b.messages...)
		}
		for len(all) > 0 && ctx.Err() == nil {
			n, size := 1, len(all[0].json)
			for ; n < min(len(all), domain.MaxBulkSend) && size+len(all[n].json) < domain.MaxBulkBytes; n++ {
				size += len(all[n].json)
			}
			q.fail(q.store(ctx, all[:n]))
			all = all[n:]
		}
		for _, b := range batches {
			q.deleting.Go(func() { q.finish(ctx, b) })
		}
	}
}

// store stores messages in order. If DMS rejects the content of one, it finds that message by halving the request.
func (q *queueMove) store(ctx context.Context, all []*message) error {
	var send []*message
	for _, m := range all {
		if q.blocked[m.key] {
			q.left++
		} else {
			send = append(send, m)
		}
	}
	if q.left >= maxLeft {
		return fmt.Errorf("%d messages were rejected, or wait behind a rejected one", q.left)
	}
	if len(send) == 0 {
		return nil
	}
	err := q.retry(ctx, func(ctx context.Context) error { return q.send(ctx, send) })
	e, ok := errors.AsType[*client.Error](err)
	switch {
	case !ok || !is(e.Code, errcode.BadFields) && !is(e.Code, errcode.MessageTooBig):
		return err
	case strings.Contains(e.Message, "dead_letter_source"): // the problem is not in the content of a message
		return err
	case len(send) > 1:
		if err := q.store(ctx, send[:len(send)/2]); err != nil {
			return err
		}
		return q.store(ctx, send[len(send)/2:])
	}
	m, later := send[0], ""
	if q.rejected, q.left = q.rejected+1, q.left+1; q.fifo() {
		q.blocked[m.key], later = true, fmt.Sprintf(", with the later messages of group %q", m.key)
	}
	q.Report(fmt.Sprintf("queue %q: message %s stays at the source%s: %s", q.name, m.id, later, e.Message))
	return nil
}

// send makes one request for the messages that are not stored yet. DMS stores none after one that fails.
func (q *queueMove) send(ctx context.Context, all []*message) error {
	all = all[slices.IndexFunc(all, func(m *message) bool { return !m.stored }):]
	encoded := make([][]byte, len(all))
	for i, m := range all {
		encoded[i] = m.json
	}
	var out api.SendResult
	body := json.RawMessage(slices.Concat([]byte(`{"messages":[`), bytes.Join(encoded, []byte(",")), []byte("]}")))
	if err := q.Target.Call(ctx, http.MethodPost, importPath(q.target), body, &out); err != nil {
		return err
	}
	if len(out.Messages) != len(all) {
		return fmt.Errorf("DMS returned %d results for %d messages", len(out.Messages), len(all))
	}
	for i, sent := range out.Messages {
		if code := strconv.Itoa(api.Value(sent.Code)); is(code, errcode.Unavailable) || is(code, errcode.TooManyRequests) {
			return fmt.Errorf("%w: %s", errTransient, api.Value(sent.Error))
		} else if sent.State != 0 {
			return errors.New(api.Value(sent.Error))
		}
		all[i].stored = true
	}
	return nil
}

// is reports whether an error code of the API, with or without its prefix, is the given one.
func is(text string, code errcode.Code) bool {
	row, _ := apierror.Lookup(&errcode.Error{Code: code})
	return text == row.Text() || text == row.LegacyText()
}
