package migrate

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// Version 0.1.0 gave each delayed message a schedule, by which JetStream moves it to a subject below allDue.
const (
	scheduleHeader = "Nats-Schedule"
	allDue         = "due.>"
)

const readSize, readBytes = 10_000, 2 << 20

// rewriteSchedules replaces scheduled messages with ordinary delayed ones. It reads the due ones last, because JetStream can move a
// message until its replacement is stored.
func rewriteSchedules(ctx context.Context, p *store.Project) error {
	for _, filter := range []string{schema.AllDelayed, allDue} {
		for from := uint64(1); ; {
			got, err := p.Account.ScanToEnd(ctx, schema.DelayStream, filter, from, readSize, readBytes)
			if err != nil && !jsclient.NoStream(err) {
				return err
			}
			if len(got) == 0 {
				break
			}
			for _, m := range got {
				if filter == allDue || m.Header.Get(scheduleHeader) != "" {
					if err := rewriteSchedule(ctx, p, m); err != nil {
						return err
					}
				}
				from = m.Seq + 1
			}
		}
	}
	return nil
}

// rewriteSchedule stores the replacement before it deletes the message. Both have one ID, so the queue stores only one of them.
func rewriteSchedule(ctx context.Context, p *store.Project, m jsclient.Message) error {
	d, err := schema.NewDueMessage(m)
	if err != nil {
		p.LimitedLog.Warn(ctx, "failed to read a delayed message", store.ErrAttr(err))
		return nil
	}
	d.Reschedule(d.Queue)
	schema.Lineage{Accepted: schema.AcceptedAt(m)}.Put(d.Header)
	maps.DeleteFunc(d.Header, func(name string, _ []string) bool { return strings.HasPrefix(name, "Nats-") })
	if _, err := p.Account.Publish(ctx, &nats.Msg{Subject: d.Subject, Header: d.Header, Data: d.Payload}, fmt.Sprint("migrated-", m.Seq)); err != nil {
		return err
	}
	return p.Account.Remove(ctx, schema.DelayStream, []uint64{m.Seq})
}
