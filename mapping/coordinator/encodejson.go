package coordinator

import (
	"encoding/binary"
	"encoding/json"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// Nodes of 0.8.0 encode the response to a poll as the length of a JSON header, that header, and the unchanged payloads.
// This file serves only the rolling upgrade from that release.

// grantHead is the JSON of LeasedBatch, without the payloads.
type grantHead struct {
	Kind     domain.Kind        `json:"kind"`
	Gen      uint32             `json:"gen,omitempty"`
	Deadline int64              `json:"deadline"`
	Late     bool               `json:"late,omitempty"`
	Messages []grantHeadMessage `json:"messages"`
	Origin   LeaseOrigin        `json:"origin,omitzero"`
}

type grantHeadMessage struct {
	groupstate.Delivery
	Subject string      `json:"subject"`
	Header  nats.Header `json:"header,omitempty"`
	Sent    time.Time   `json:"sent"`
	Size    int         `json:"size"`
}

func appendLeasedJSON(dst []byte, g LeasedBatch) []byte {
	head, size := grantHead{Kind: g.Kind, Gen: g.Gen, Deadline: g.Deadline, Late: g.Late, Origin: g.Origin}, 0
	for _, m := range g.Messages {
		head.Messages = append(head.Messages, grantHeadMessage{m.Delivery, m.Found.Subject, m.Found.Header, m.Found.Stored, len(m.Found.Payload)})
		size += len(m.Found.Payload)
	}
	text := jsclient.JSON(head)
	out := slices.Grow(dst, 4+len(text)+size)
	out = binary.BigEndian.AppendUint32(out, uint32(len(text)))
	out = append(out, text...)
	for _, m := range g.Messages {
		out = append(out, m.Found.Payload...)
	}
	return out
}

func decodeLeasedJSON(data []byte, g *LeasedBatch) error {
	if len(data) < 4 || uint64(len(data)) < 4+uint64(binary.BigEndian.Uint32(data)) {
		return errTruncated
	}
	n := 4 + int(binary.BigEndian.Uint32(data))
	var head grantHead
	if err := json.Unmarshal(data[4:n], &head); err != nil {
		return err
	}
	g.Kind, g.Gen, g.Deadline, g.Late, g.Origin = head.Kind, head.Gen, head.Deadline, head.Late, head.Origin
	rest := data[n:]
	for _, m := range head.Messages {
		if m.Size < 0 || m.Size > len(rest) {
			return errTruncated
		}
		g.Messages = append(g.Messages, leasedMessage{m.Delivery, jsclient.Message{Seq: m.Seq, Subject: m.Subject, Header: m.Header, Stored: m.Sent, Payload: rest[:m.Size:m.Size]}})
		rest = rest[m.Size:]
	}
	return nil
}
