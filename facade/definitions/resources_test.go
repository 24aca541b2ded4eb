package definitions

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dms/facade/ports"
	"dms/mapping/domain"
	"dms/monitor/alarm"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// noObjects is the store of an empty project. It supports dry runs only.
type noObjects struct {
	ports.Broker
	compiled *int
}

func (noObjects) Configurations(context.Context, tenancy.ProjectID) ([]domain.Configuration, error) {
	return nil, nil
}
func (noObjects) Flows(context.Context, tenancy.ProjectID) (domain.Flows, error) {
	return domain.Flows{}, nil
}
func (noObjects) CheckRoutingSize([]domain.NewGroup) error { return nil }

func (n noObjects) CheckRouting(domain.GroupRef, domain.Mode, domain.Routing) error {
	*n.compiled++
	return nil
}

type alarmStore = ports.Alarms

type noAlarms struct{ alarmStore }

func (noAlarms) CheckAlarm(alarm.Rule) error { return nil }
func (noAlarms) MaxAlarms() int              { return 1000 }

func (noAlarms) Alarms(context.Context, tenancy.ProjectID) ([]alarm.Rule, []alarm.State, error) {
	return nil, nil, nil
}

func emptyProject() Project {
	p := Project{Deps: &ports.Deps{Broker: noObjects{compiled: new(int)}, Alarms: noAlarms{}, Region: "local-1"}, Turns: new(Turns)}
	p.Limits = tenancy.DefaultLimits()
	p.Limits.Queues, p.Limits.GroupsPerQueue = 5000, 100
	return p
}

// cost is what a dry run has used.
type cost struct {
	allocated, reserved int64 // the total, and the peak
	steps               int   // how often the work has checked for cancellation
}

// stepCounter is a context that counts its checks, and ends after a number of them.
type stepCounter struct {
	context.Context
	steps *int
	limit int
}

func (c stepCounter) Err() error {
	if *c.steps++; *c.steps > c.limit {
		return context.Canceled
	}
	return nil
}

// measure must not run beside other tests, because it counts the allocations of the process.
func measure(t *testing.T, p Project, file []byte, maxSteps int) (c cost, err error) {
	var held int64
	reserve := func(bytes int64) (func(), error) {
		held += bytes
		c.reserved = max(c.reserved, held)
		return func() { held -= bytes }, nil
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err = p.Apply(stepCounter{context.Background(), &c.steps, maxSteps}, file, Options{DryRun: true, Reserve: reserve})
	runtime.ReadMemStats(&after)
	if c.allocated = int64(after.TotalAlloc - before.TotalAlloc); held != 0 {
		t.Errorf("%d bytes stay reserved", held)
	}
	return c, err
}

// checkCost asserts that work and allocations, including garbage, are proportional to the memory that the project was charged.
func checkCost(t *testing.T, file []byte) error {
	t.Helper()
	c, err := measure(t, emptyProject(), file, 1<<30)
	if limit := 1<<20 + 12*int64(len(file)) + 12*c.reserved; c.allocated > limit || c.reserved > maxMemory {
		t.Errorf("%.60q: allocated %d bytes and reserved %d; want at most %d and %d", file, c.allocated, c.reserved, limit, maxMemory)
	}
	if limit := 100 + int(c.reserved/nodeSize); c.steps > limit {
		t.Errorf("%.60q: took %d steps, want at most %d", file, c.steps, limit)
	}
	if _, ok := errors.AsType[*errcode.Error](err); err != nil && (!ok || len(err.Error()) > 64<<10) {
		t.Errorf("%.60q: got %.200v, want a short error for the client", file, err)
	}
	return err
}

// numbered repeats a format with the numbers from 0.
func numbered(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

// doubling defines the anchors a0 to aN, each of which has the previous one twice.
func doubling(first, format string, n int) string {
	text := "x-a:\n- &a0 " + first + "\n"
	for i := range n {
		text += fmt.Sprintf("- &a%d ", i+1) + fmt.Sprintf(format, i) + "\n"
	}
	return text
}

func TestCostlyFilesAreBounded(t *testing.T) {
	r := strings.Repeat
	for name, c := range map[string]struct{ file, want string }{
		"tag prefix":           {"%TAG ! " + r("a", 200_000) + "\n---\nomitted: [" + r("!a ,", 15_000) + "]", "directives"},
		"many directives":      {numbered("%%TAG !a%d! b\n", 30_000) + "---\n", "directives"},
		"blocks and comments":  {r("- ", 9000) + "a\n" + r("#\n #\n", 100_000), "nested more than"},
		"open brackets":        {"[" + r(r("[", 9000)+r("]", 9000)+",", 50) + "]", "nested more than"},
		"JSON brackets":        {`{"omitted":` + r("[", 9000), "nested more than"},
		"many values":          {"omitted: [" + r("a,", 500_000) + "]", "more than 300000"},
		"many JSON values":     {`{"omitted":[` + r("1,", 500_000) + "1]}", "more than 300000"},
		"many comments":        {r("#\n", 500_000), "more than 300000"},
		"many documents":       {r("---\n", 250_000), "more than 300000"},
		"doubling policy":      {doubling("[a]", "[*a%[1]d, *a%[1]d]", 50) + "topics: [{attributes: {Policy: {a: *a50}}}]", "too many values"},
		"multiplying merges":   {doubling("{}", "{<<: ["+r("*a%[1]d,", 50)+"]}", 7) + "queues: [*a7]", "too many values"},
		"repeated lists":       {"x-a: &q {groups: [" + r("a,", 1000) + "]}\nqueues: [" + r("*q,", 1000) + "]", "too many values"},
		"repeated escapes":     {`x-a: &s "` + r(`\0`, 50_000) + "\"\ntopics: [{attributes: {Policy: {a: [" + r("*s,", 1000) + "]}}}]", "too many values"},
		"far above the quota":  {"queues: [" + numbered("q%d,", 6000) + "]", "queue limit is 5000"},
		"repeated subscribers": {"x-a: &s [" + numbered("q%d,", 100) + "]\ntopics:\n" + numbered("- {name: t%d, subscriptions: *s}\n", 20), "<nil>"},
	} {
		if err := checkCost(t, []byte(c.file)); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %.200v, want %s", name, err, c.want)
		}
	}
}

// plannedFiles have many objects of one kind each.
func plannedFiles() map[string]string {
	return map[string]string{
		"queues": "queues:\n" + numbered("- {name: q%d, sqs_attributes: {DelaySeconds: 1}}\n", 1000),
		"groups": "x-a: &g [" + numbered("{name: g%d, filter: 'true'},", 100) + "]\nqueues:\n" + numbered("- {name: q%d, groups: *g}\n", 30),
		"tags":   "x-a: &t {" + numbered("k%d: v,", 50) + "}\nqueues:\n" + numbered("- {name: q%d, tags: *t}\n", 200),
		"topics": "x-a: &s [" + numbered("q%d,", 100) + "]\ntopics:\n" + numbered("- {name: t%d, subscriptions: *s}\n", 30),
		"alarms": "alarms:\n" + numbered("- {name: a%d, threshold: 1}\n", 1000),
	}
}

func TestThePlanIsChargedInFull(t *testing.T) {
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for name, file := range plannedFiles() {
		m, p, before := new(meter), emptyProject(), heap()
		planned, err := p.prepare(t.Context(), []byte(file), Options{}, m)
		if held := heap() - before; err != nil || held > m.used {
			t.Errorf("%s: the plan holds %d bytes, %v; %d are charged", name, held, err, m.used)
		}
		runtime.KeepAlive(planned)
		if n := *p.Broker.(noObjects).compiled; n > 1 {
			t.Errorf("%s: one filter was compiled %d times", name, n)
		}
	}
}

func TestEveryStageCanBeCancelled(t *testing.T) {
	files := plannedFiles()
	delete(files, "alarms") // whose number the operator limits
	files["JSON"] = `{"queues":[` + numbered(`"q%d",`, 1000) + `"last"]}`
	for name, file := range files {
		whole, err := measure(t, emptyProject(), []byte(file), 1<<30)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, steps := range []int{1, whole.steps / 2, whole.steps - 2} {
			c, err := measure(t, emptyProject(), []byte(file), steps)
			if !errors.Is(err, context.Canceled) || steps == 1 && c.allocated > whole.allocated/4 {
				t.Errorf("%s, cancelled after %d steps: got %v and allocated %d of %d bytes", name, steps, err, c.allocated, whole.allocated)
			}
		}
	}
}

func TestAFileWaitsOnlyForItsOwnProject(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		busy, file, full := emptyProject(), []byte("queues: [a]"), errors.New("no memory")
		other := busy
		other.ID = "other"
		resume, done := make(chan struct{}), make(chan error)
		go func() {
			_, err := busy.Apply(t.Context(), file, Options{DryRun: true, Reserve: func(int64) (func(), error) { <-resume; return nil, full }})
			done <- err
		}()
		synctest.Wait()
		if _, err := other.Apply(t.Context(), file, Options{DryRun: true}); err != nil {
			t.Errorf("another project: %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := busy.Apply(ctx, file, Options{DryRun: true}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a second file of the project: got %v, want it to wait until its deadline", err)
		}
		close(resume)
		if err := <-done; !errors.Is(err, full) {
			t.Errorf("without memory: got %v", err)
		}
		if _, err := busy.Apply(t.Context(), file, Options{DryRun: true}); err != nil {
			t.Errorf("after the first file: %v", err)
		}
	})
}

func FuzzDefinitions(f *testing.F) {
	for _, seed := range []string{
		"queues:\n- name: a # b\n  groups: [g, {name: h, filter: '!true', target: c}]\n  tags: {k: v}\n- {name: c, sqs_attributes: {}}\n",
		"x-p: &p {k: [a, 1]}\ntopics:\n- name: t\n  subscriptions:\n  - {queue: a, attributes: {FilterPolicy: *p}}\n  - <<: {queue: b}\n",
		`{"alarms": [{"name": "a", "threshold": 1e3, "webhooks": [{"url": "u"}]}], "queues": ["a"]}`,
		"\xff\xfe%\x00T\x00A\x00G\x00 \x00!\x00 \x00a\x00\r\x00-\x00-\x00-\x00",
		doubling("[a]", "[*a%[1]d, *a%[1]d]", 5) + "topics: [{attributes: {Policy: {a: *a5}}}]",
	} {
		f.Add([]byte(seed), uint16(0), uint8(0), uint16(0))
	}
	// A part of the input is repeated, because costs that are not linear show only in long files.
	f.Fuzz(func(t *testing.T, file []byte, start uint16, length uint8, times uint16) {
		from := min(int(start), len(file))
		part := string(file[from:min(from+int(length), len(file))])
		text := string(file[:from]) + strings.Repeat(part, int(times%4096)) + string(file[from:])
		_ = checkCost(t, []byte(text[:min(len(text), MaxFileSize)]))
	})
}
