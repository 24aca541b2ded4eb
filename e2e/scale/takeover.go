package main

import (
	"context"
	"fmt"

	"dms/cmd/dms/load"
)

// takeOver has the first release make queues, each with a message that is acknowledged and one that waits. Then this version runs
// the nodes, and each group has to get the one that waits.
func (c scaled) takeOver(ctx context.Context, queues []string) error {
	const atOnce = 8 // the first release bears no more
	took, err := load.Each(ctx, len(queues), atOnce, func(ctx context.Context, i int) (err error) {
		queues[i], err = c.makeQueue(ctx, i)
		return err
	})
	if err != nil {
		return err
	}
	row("the first release makes queues with a group", "%.0f a second, each with its stream", rate(len(queues), took))
	if _, err := load.Each(ctx, len(queues), atOnce, func(ctx context.Context, i int) error { return c.send(ctx, 0, i, queues[i]) }); err != nil {
		return err
	}
	groups, err := c.groupsOf(ctx, queues)
	if err != nil {
		return err
	}
	takeOne := func(ctx context.Context, i int) error {
		n, err := c.firstMessages(ctx, i, groups[i])
		if err == nil && n != 1 {
			err = fmt.Errorf("%s has got %d messages, and one was waiting", groups[i], n)
		}
		return err
	}
	if _, err := load.Each(ctx, len(queues), atOnce, func(ctx context.Context, i int) error {
		if err := takeOne(ctx, i); err != nil {
			return err
		}
		return c.send(ctx, 0, i, queues[i])
	}); err != nil {
		return err
	}
	if took, err = c.Upgrade(ctx); err != nil {
		return err
	}
	row(fmt.Sprintf("%d queues of the first release", len(queues)), "ready after %.1f s", took.Seconds())
	if took, err = load.Each(ctx, len(queues), 64, takeOne); err != nil {
		return err
	}
	row("  each group has its next message", "after %.1f s", took.Seconds())
	return nil
}
