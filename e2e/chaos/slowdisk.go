package chaos

import (
	"context"
	"slices"
	"time"

	"dms/e2e/slowdisk"
)

// slowDiskGap is the longest gap that a crash should cause while another node's disk is slow.
const slowDiskGap = 2 * time.Second

// slowDiskThenCrash lets one node's disk fall behind, and then kills another node, so that every quorum needs the slow one.
func slowDiskThenCrash(ctx context.Context, f *field) error {
	// Only a new process can get the delay. The restart also makes the node a follower of every stream.
	slow, disk := f.anyNode(), new(slowdisk.Disk)
	if err := slow.stop(ctx); err != nil {
		f.complain("stop of %s: %.600v", slow.name, err)
	}
	if err := slow.startWith(disk.Launch, slow.build); err != nil {
		return err
	}
	if err := f.whole(ctx); err != nil {
		return err
	}
	disk.SetDelay(f.between(10*time.Millisecond, 40*time.Millisecond).Round(time.Millisecond))
	defer disk.SetDelay(0)
	f.hold(ctx, 15*time.Second, 30*time.Second)

	victim := slices.MaxFunc(f.others(slow), func(a, b *node) int { return f.led(a) - f.led(b) })
	f.note("fsyncs of %s took %v longer, %s led %d queues", slow.name, disk.Delay(), victim.name, f.led(victim))
	if err := victim.kill(); err != nil {
		return err
	}
	f.hold(ctx, slowDiskGap+time.Second, slowDiskGap+3*time.Second)
	disk.SetDelay(0)
	return f.served(ctx, victim)
}
