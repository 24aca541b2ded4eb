package memory

import (
	"log/slog"
	"runtime/debug"
	"testing"
)

func TestBudgetAndStreamLimitFollowTheSystem(t *testing.T) {
	for _, c := range []struct {
		cgroup, machine  int64
		budget           Budget
		members, streams int
	}{
		{1 << 30, 24 << 30, 1 << 30, 1, 2000},
		{0, 24 << 30, 18 << 30, 1, 4500},
		{1 << 62, 24 << 30, 18 << 30, 3, 2000},
		{0, 1 << 40, 768 << 30, 1, 10_000},
		{1 << 20, 24 << 30, 256 << 20, 1, 2000},
		{0, 0, 4 << 30, 1, 2000},
	} {
		if b := derive(c.cgroup, c.machine); b != c.budget || b.Streams(c.members) != c.streams {
			t.Errorf("%+v: got a budget of %d and %d streams", c, b, b.Streams(c.members))
		}
	}
}

func TestOnlySmallHeapsGetExtraRoom(t *testing.T) {
	for live, want := range map[int64]int{0: 400, 100 << 20: 400, 256 << 20: 200, 2 << 30: 100} {
		if got := Budget(18 << 30).gcPercent(live); got != want {
			t.Errorf("%d live bytes: got GOGC=%d, want %d", live, got, want)
		}
	}
}

func TestTheEnvironmentOverridesTheRuntimeLimit(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	for env, want := range map[string]int64{"": 850 << 20, "2GiB": before} {
		t.Setenv("GOMEMLIMIT", env)
		restore := TuneCollector(1000 << 20)
		got := debug.SetMemoryLimit(-1)
		restore()
		if after := debug.SetMemoryLimit(-1); got != want || after != before {
			t.Errorf("GOMEMLIMIT=%s: the limit was %d and then %d, want %d and %d", env, got, after, want, before)
		}
	}
}

func TestPressureNeedsMemoryThatCannotBeCollected(t *testing.T) {
	g := NewGuard(1000<<20, slog.New(slog.DiscardHandler))
	for _, step := range []struct {
		name string
		mib  []int64 // live now, and after each collection
		want bool
	}{
		{"below the mark", []int64{530}, false},
		{"block caches", []int64{800, 800, 800, 200}, false},
		{"retained", []int64{700, 700, 700, 700}, true},
		{"between the marks", []int64{700, 530}, true},
		{"released while idle", []int64{530, 300}, false},
	} {
		g.live, g.collect = func() int64 { return step.mib[0] << 20 }, func() { step.mib = step.mib[1:] }
		if g.check(); g.UnderPressure() != step.want {
			t.Errorf("%s: pressure is %v", step.name, !step.want)
		}
	}
}

func TestTheCriticalLevelLiesAbovePressure(t *testing.T) {
	g := NewGuard(1000<<20, slog.New(slog.DiscardHandler))
	g.collect = func() {}
	for _, step := range []struct {
		mib  int64
		want bool
	}{{690, false}, {700, true}, {660, true}, {650, false}} {
		g.live = func() int64 { return step.mib << 20 }
		if g.check(); g.Critical() != step.want || !g.UnderPressure() {
			t.Errorf("at %d MiB: critical is %v, and pressure %v", step.mib, g.Critical(), g.UnderPressure())
		}
	}
}
