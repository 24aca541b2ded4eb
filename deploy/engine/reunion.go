package engine

import (
	"context"
	"log/slog"
	"time"
)

const (
	reunionEvery = 100 * time.Millisecond
	// askFor is how long a member is asked after a route was made. The two may not have heard of each
	// other's subscriptions at first.
	askFor = time.Second
)

// reunite has the member say what it has room for whenever it has got a route. The server forgets
// that with the route, and places no streams where it does not know it. By themselves members say it
// every 10 s, and at once only to those that were started anew. Of those that stay away the leader is told here.
func (m *Member) reunite(ctx context.Context) {
	system, err := m.SystemConn()
	if err != nil {
		m.log.LogAttrs(ctx, slog.LevelWarn, "cannot announce capacity; queue creation may fail for up to 10 s after a partition", slog.Any("err", err))
		return
	}
	defer system.Close()
	t := time.NewTicker(reunionEvery)
	defer t.Stop()
	routes := routeList{server: m.server}
	var newest, asked time.Time
	var unreached error // of the server's list of members
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-t.C:
			if unreached == nil {
				if unreached = m.countAbsent(&routes); unreached != nil {
					m.log.LogAttrs(ctx, slog.LevelWarn, "cannot read the nats-server member list; queues may not resume while a node has been down since startup", slog.Any("err", unreached))
				}
			}
			if made := routes.newest(now); made.After(newest) {
				newest, asked = made, now
			}
			if now.Sub(asked) > askFor {
				continue
			}
			// Without a place for answers it tells all others. If it cannot be asked now,
			// nothing is lost but time.
			_ = system.Publish("$SYS.REQ.SERVER."+m.server.ID()+".STATSZ", nil)
		}
	}
}
