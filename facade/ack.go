package facade

import (
	"math"
	"net/http"
	"time"
	"unicode/utf8"

	"dms/facade/strictjson"
	"dms/mapping/dms"
)

// maxAcks is how many deliveries one request may acknowledge. Consumers may settle several batches
// at once.
const maxAcks = dms.MaxBulkReceive

// acknowledge settles deliveries. The answer says how many at the start of the list were settled;
// the others count as failed. If the client wants that, the answer tells of each delivery by
// itself.
func (a *API) acknowledge(c *call, kind dms.Kind) error {
	entries, independent, err := parseAcks(c.body)
	if err != nil {
		return err
	}
	if independent {
		return a.acknowledgeEach(c, kind, entries)
	}
	settled := 0
	if len(entries) > 0 {
		settled, err = a.o.Messages.Acknowledge(c.ctx(), c.group, kind, entries)
		if err != nil {
			return err
		}
	}
	return c.encode(http.StatusOK, ackResult{Success: count(settled), Fail: count(len(entries) - settled)})
}

func (a *API) acknowledgeEach(c *call, kind dms.Kind, entries []dms.Ack) error {
	answer := ackResult{Results: make([]ackOutcome, len(entries))}
	if len(entries) > 0 {
		refused, err := a.o.Messages.AcknowledgeEach(c.ctx(), c.group, kind, entries)
		if err != nil {
			return err
		}
		for i, err := range refused {
			if err == nil {
				answer.Success++
				answer.Results[i].Status = "success"
				continue
			}
			answer.Fail++
			row, sentence := a.errors.lookup(err)
			answer.Results[i] = ackOutcome{Status: "fail", Code: row.text(), Message: sentence}
		}
	}
	return c.encode(http.StatusOK, answer)
}

func parseAcks(body []byte) (entries []dms.Ack, independent bool, err error) {
	given := false
	err = parseBody(body, members{
		{"message", func(r *strictjson.Reader, name string) error {
			given = true
			return r.Array(name, func(i int) error {
				if i == maxAcks {
					return dms.Errorf(dms.BadRequest, "message must have at most %d elements", maxAcks)
				}
				entry, err := parseAck(r)
				entries = append(entries, entry)
				return err
			})
		}},
		{"independent", into(&independent, boolean)},
	})
	if err != nil {
		return nil, false, bodyError(err, dms.BadMessageJSON, dms.BadFields)
	}
	if !given {
		return nil, false, dms.Errorf(dms.BadFields, "message is missing")
	}
	return entries, independent, nil
}

// parseAck reads one entry; without a status it is a success.
func parseAck(r *strictjson.Reader) (dms.Ack, error) {
	entry := dms.Ack{Success: true}
	delayed := false
	names := [...]string{"handler", "status", "delay", "reason"}
	err := r.Object("an element of message", names[:], func(i int) (err error) {
		switch names[i] {
		case "handler":
			entry.Handle, err = text[dms.Handle](r, names[i])
		case "status":
			var status string
			status, err = r.Text(names[i])
			entry.Success, entry.Released = status == "success", status == "release"
			if err == nil && !entry.Success && !entry.Released && status != "fail" {
				err = dms.Errorf(dms.BadAckStatus, `status is %q, must be "success", "fail" or "release"`, shorten(status))
			}
		case "delay":
			delayed = true
			entry.Delay, err = parseHold(r)
		case "reason":
			entry.Reason, err = r.Text(names[i])
			if err == nil && (utf8.RuneCountInString(entry.Reason) > dms.MaxReason || entry.Reason == "") {
				err = dms.Errorf(dms.BadFields, "reason must have 1 to %d characters", dms.MaxReason)
			}
		}
		return err
	})
	if err == nil && entry.Handle == "" {
		err = dms.Errorf(dms.BadFields, "an element of message has no handler")
	}
	if err == nil && (delayed && entry.Success || entry.Reason != "" && (entry.Success || entry.Released)) {
		err = dms.Errorf(dms.BadFields, `delay requires status "fail" or "release"; reason requires status "fail"`)
	}
	return entry, err
}

// parseHold reads for how many seconds a failed message shall stay hidden.
func parseHold(r *strictjson.Reader) (time.Duration, error) {
	const most = int(dms.MaxHold / time.Second)
	f, err := r.Float("delay")
	if err == nil && (f != math.Trunc(f) || f < 0 || f > float64(most)) {
		err = dms.Errorf(dms.BadFields, "delay must be a whole number of seconds from 0 to %d", most)
	}
	return time.Duration(f) * time.Second, err
}

// shorten cuts a text of the caller that a message repeats.
func shorten(s string) string {
	const most = 64
	for i := range s {
		if i >= most {
			return s[:i] + "..."
		}
	}
	return s
}
