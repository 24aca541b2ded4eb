package sample

import (
	"testing"
	"time"

	"dms/mapping/domain"
)

func (w *world) wantHealth(r Row, want string) {
	w.t.Helper()
	if got := Assess(w.at, w.q, *w.group(), r).Value; got != want {
		w.t.Errorf("the health is %s, want %s", got, want)
	}
}

func TestAGroupThatLosesMessagesIsNotHealthy(t *testing.T) {
	for health, c := range map[string]struct {
		lost          domain.OutcomeCounts
		total, recent int
	}{
		"discarding": {domain.OutcomeCounts{Discarded: 595}, OutcomeDiscarded, RecentlyDiscarded},
		"expiring":   {domain.OutcomeCounts{Expired: 595}, OutcomeExpired, RecentlyExpired},
	} {
		w := newWorld(t)
		w.group().Outcomes = domain.OutcomeTotals{Known: true, OutcomeCounts: domain.OutcomeCounts{Filtered: 5, Skipped: 5}}
		_, row := w.step(0, Counts{}, Counts{})
		w.wantHealth(row, "healthy")
		c.lost.Filtered, c.lost.Skipped = 5, 5
		w.group().Outcomes.OutcomeCounts = c.lost
		w.wantHealth(row, health) // before the next sample
		w.wantHealth(Row{}, "unknown")

		_, row = w.step(10*time.Second, Counts{}, Counts{})
		w.tracker = NewTracker(project)
		w.tracker.Resume(Frame{At: w.at, Rows: []Row{row}})
		_, row = w.step(LossWindow-time.Second, Counts{}, Counts{})
		w.wantHealth(row, health)
		w.want("the recent loss", row, c.recent, 595)
		w.want("the released state", row, StateCode, 0)

		_, row = w.step(time.Second, Counts{}, Counts{})
		w.wantHealth(row, "healthy")
		w.want("the recent loss", row, c.recent, 0)
		w.want("the total loss", row, c.total, 595)
	}
}

func TestTheEarlierLossesOfARestoredGroupAreNotRecent(t *testing.T) {
	for name, c := range map[string]struct {
		age, unreported time.Duration
		resumed         bool
		recent          int64
	}{
		"a restored group":                    {age: time.Hour},
		"whose coordinator starts later":      {age: time.Hour, unreported: time.Minute},
		"whose coordinator starts much later": {age: time.Hour, unreported: LossWindow, recent: 7},
		"a new group":                         {age: time.Minute, recent: 7},
		"a group that another node sampled":   {age: time.Hour, unreported: time.Minute, resumed: true, recent: 7},
	} {
		w := newWorld(t)
		w.group().Created = w.at.Add(-c.age)
		if c.unreported > 0 {
			if _, row := w.step(0, Counts{}, Counts{}); c.resumed {
				w.tracker = NewTracker(project)
				w.tracker.Resume(Frame{At: w.at, Rows: []Row{row}})
			}
		}
		w.group().Outcomes = domain.OutcomeTotals{Known: true, OutcomeCounts: domain.OutcomeCounts{Expired: 7}}
		_, row := w.step(c.unreported, Counts{}, Counts{})
		w.want(name+": the total loss", row, OutcomeExpired, 7)
		w.want(name+": the recent loss", row, RecentlyExpired, c.recent)
		w.group().Outcomes.Expired++
		_, row = w.step(time.Second, Counts{}, Counts{})
		w.want(name+": after another loss", row, RecentlyExpired, c.recent+1)
	}
}

func TestOutcomesThatNoCoordinatorReportsAreUnknown(t *testing.T) {
	w := newWorld(t)
	w.step(0, Counts{}, Counts{})
	_, row := w.step(time.Minute, Counts{}, Counts{})
	for place := OutcomeAcknowledged; place <= OutPerMinute; place++ {
		w.want(Metrics(Group)[place].ID, row, place, Missing)
	}
	w.wantHealth(row, "unknown")
}

func TestRatesExplainAGrowingBacklog(t *testing.T) {
	w := newWorld(t)
	g := w.group()
	g.Outcomes.Known = true
	var row Row
	for range 12 {
		g.Available, g.Outcomes.Acknowledged, g.Outcomes.Filtered = g.Available+8, g.Outcomes.Acknowledged+6, g.Outcomes.Filtered+2
		_, row = w.step(10*time.Second, Counts{}, Counts{})
	}
	w.want("in", row, InPerMinute, 96)
	w.want("out", row, OutPerMinute, 48)
}

func TestOutcomeTotalsOnlyGrow(t *testing.T) {
	w := newWorld(t)
	for _, c := range []struct {
		after       time.Duration
		count, want int64
	}{
		{0, 100, 100},
		{time.Second, 97, 100}, {time.Second, 101, 101}, // a crash, and the repeated work
		{time.Second, 0, 101}, {time.Second, 2, 101}, {Window, 5, 106}, {time.Second, 6, 107}, // a restore
	} {
		w.group().Outcomes = domain.OutcomeTotals{Known: true, OutcomeCounts: domain.OutcomeCounts{Discarded: c.count}}
		_, row := w.step(c.after, Counts{}, Counts{})
		w.want("the total", row, OutcomeDiscarded, c.want)
	}
}
