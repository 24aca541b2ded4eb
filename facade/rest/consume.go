package rest

import (
	"net/http"
	"slices"
	"time"

	"dms/facade/api"
	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/scratch"
)

// Limits of the consume parameters, in seconds.
const (
	minWait, maxWait       = 1, 60
	minAckWait, maxAckWait = 0, int(domain.MaxHold / time.Second)
)

func (a *Adapter) consume(c *middleware.Call, kind domain.Kind) error {
	rec, err := parseReceive(c, kind)
	if err != nil {
		return err
	}
	return a.svc.Deliver(c, rec, func(all []domain.Delivery) (err error) {
		scratch.Use(func(body []byte) []byte {
			body = appendDeliveries(body, all, kind)
			err = middleware.WriteJSON(c.Writer, http.StatusOK, body)
			return body
		})
		return err
	})
}

func parseReceive(c *middleware.Call, kind domain.Kind) (domain.Receive, error) {
	q := &c.Query
	fallback, limit := domain.DefaultMax, domain.MaxBatch
	if c.Route.Bulk {
		fallback, limit = domain.MaxBulkReceive, domain.MaxBulkReceive
	}
	rec := domain.Receive{
		Kind:    kind,
		Max:     q.Int("max_msgs", fallback, 1, limit, errcode.BadMaxMessages),
		Wait:    q.Seconds("time_wait", domain.DefaultWait, minWait, maxWait, errcode.BadTimeWait),
		AckWait: q.Seconds("ack_wait", domain.DefaultAckWait, minAckWait, maxAckWait, errcode.BadAckWait),
	}
	rec.ReleaseOnTimeout = q.Choice("on_timeout", "fail", "release") == "release"
	include := q.Single("include")
	if rec.Meta = include == "meta"; include != "" && !rec.Meta {
		q.Reject(errcode.Errorf(errcode.BadParameters, `include must be "meta"`))
	}
	if kind == domain.Dead {
		return rec, q.Err // dead letters are not filtered
	}
	rec.MessageTags = queryMessageTags(q, "tag")
	switch q.Single("tag_type") {
	case "", "or":
		rec.Match = domain.AnyTag
	case "and":
		rec.Match = domain.AllTags
	case "group":
		if rec.Match = domain.GroupsTags; len(rec.MessageTags) > 0 {
			q.Reject(errcode.Errorf(errcode.BadParameters, "tag cannot be combined with tag_type=group"))
		}
	default:
		q.Reject(&errcode.Error{Code: errcode.BadMessageTagMatch})
	}
	return rec, q.Err
}

// appendDeliveries encodes a list of api.Delivery. It copies the stored payloads unchanged.
func appendDeliveries(dst []byte, deliveries []domain.Delivery, kind domain.Kind) []byte {
	size := len(`[]`)
	for _, d := range deliveries {
		size += len(`{"message":,"handler":""},`) + len(d.Payload) + len(d.Handle)
	}
	dst = append(slices.Grow(dst, size), '[')
	for i, d := range deliveries {
		if i > 0 {
			dst = append(dst, ',')
		}
		payload := d.Payload
		if kind == domain.Dead { // dead letters are delivered without tags
			payload = stripMessageTags(payload)
		}
		dst = append(dst, `{"message":`...)
		dst = append(dst, payload...)
		dst = append(dst, `,"handler":`...)
		dst = middleware.AppendJSONString(dst, string(d.Handle))
		if m := d.Meta; m != nil {
			dst = append(dst, `,"meta":`...)
			dst = append(dst, mustJSON(api.Meta{
				ID: string(m.ID), Sequence: m.Sequence, Sent: timestamp(m.Sent), MessageTags: m.MessageTags, Deliveries: m.Deliveries, First: timestamp(m.First),
			})...)
		}
		dst = append(dst, '}')
	}
	return append(dst, ']')
}
