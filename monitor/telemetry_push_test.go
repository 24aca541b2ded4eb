package monitor_test

import (
	"bytes"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/monitor"
	"dms/monitor/leader"
	"dms/monitor/sample"
	"dms/tenancy"
	"dms/tenancy/base/errcode"

	"go.opentelemetry.io/otel/trace"
)

const (
	project = tenancy.ProjectID("0123456789abcdef0123456789abcdef")
	queueID = domain.QueueID("9bf46390-38a2-462d-b392-4d5b2d519c55")
	groupID = domain.GroupID("g-5ec247fd-d4a2-4d4f-9876-e4ff3280c461")
)

func aQueue() domain.QueueRef { return domain.QueueRef{Project: project, Queue: queueID} }
func aGroup() domain.GroupRef { return domain.GroupRef{QueueRef: aQueue(), Group: groupID} }

func meterOf(t *testing.T, tel *monitor.Telemetry, traffic *sample.Traffic) *monitor.MessageMeter {
	t.Helper()
	m, err := tel.Messages(traffic, func(domain.GroupRef) (string, string) { return "", "" })
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// recordSend records a send of one message.
func recordSend(t *testing.T, m *monitor.MessageMeter, ref domain.QueueRef, err error) {
	req := domain.Send{Messages: make([]domain.Message, 1)}
	m.RecordSend(m.StartSend(t.Context(), req.Messages), ref, req, time.Now(), make([]domain.Sent, 1), err)
}

func TestWhatPassesIsMeasuredAndCounted(t *testing.T) {
	tel, ctx := start(t, "n1"), t.Context()
	var traffic sample.Traffic
	m := meterOf(t, tel, &traffic)
	two := domain.Send{Messages: []domain.Message{{Payload: make([]byte, 100)}, {Payload: make([]byte, 50)}}}
	m.RecordSend(ctx, aQueue(), two, time.Now(), []domain.Sent{{}, {Err: &errcode.Error{Code: errcode.MessageTooBig}}}, nil)
	for _, kind := range []domain.Kind{domain.Live, domain.Dead} {
		m.RecordReceive(ctx, aGroup(), kind, time.Now(), make([]domain.Delivery, 3), nil)
		prefix := domain.Settlement{Group: aGroup(), Kind: kind, Begin: time.Now()}
		each := prefix
		prefix.CountPrefix([]domain.Ack{{Success: true}, {}, {}}, 1, nil)
		each.CountEach([]domain.Ack{{}, {Success: true}, {}}, []error{nil, nil, errcode.Errorf(errcode.HandleInvalid, "it has expired")}, nil)
		m.RecordSettlement(ctx, prefix)
		m.RecordSettlement(ctx, each)
	}
	recordSend(t, m, aQueue(), errcode.Errorf(errcode.QueueNotFound, "it is gone"))
	text := scrape(t, tel)
	for parts, want := range map[string]string{
		`messaging_client_sent_messages_total{ messaging_destination_name="` + string(queueID): " 1",
		`messaging_client_consumed_messages_total{ messaging_consumer_group_name="`:            " 6",
		`messaging_client_operation_duration_seconds_count messaging_operation_type="settle"`:  " 4",
		`messaging_client_operation_duration_seconds_count error_type="queue_not_found"`:       " 1",
	} {
		name, label, _ := strings.Cut(parts, " ")
		if l := line(t, text, name, label, `messaging_system="dms"`); !strings.HasSuffix(l, want) {
			t.Errorf("%s is %s, want%s", parts, l, want)
		}
	}
	got := make(map[domain.GroupID]sample.Counts)
	for _, c := range traffic.Counted(time.Now()) {
		got[c.Group] = c.Counts
	}
	if want := (sample.Counts{Requests: 8, Bytes: 100}); got[""] != want {
		t.Errorf("the queue counts %+v, want %+v", got[""], want)
	}
	if want := (sample.Counts{Delivered: 3, Settled: 2, Failed: 3, Polls: 2}); got[groupID] != want {
		t.Errorf("the group counts %+v, want %+v: dead letters are not consumed twice", got[groupID], want)
	}
	if m.StartSend(ctx, two.Messages); two.Messages[0].Trace != "" {
		t.Error("a message carries a trace although nobody traces")
	}
}

// starting returns the sample that starts like this.
func starting(t *testing.T, text, prefix string) string {
	t.Helper()
	for l := range strings.Lines(text) {
		if strings.HasPrefix(l, prefix) {
			return strings.TrimSpace(l)
		}
	}
	t.Fatalf("no sample starts with %s in:\n%s", prefix, text)
	return ""
}

// seen is the watching of one project with the given number of groups.
type seen struct{ latest *leader.Latest }

func (s *seen) Latest() *leader.Latest      { return s.latest }
func (s *seen) Deliveries() (a, f, g int64) { return 4, 3, 2 }
func (s *seen) LostPasses() int64           { return 1 }
func accountOf(tenancy.ProjectID) string    { return "123456789012" }

func watching(groups int) *seen {
	f := sample.Frame{Project: project, At: time.Unix(1_800_000_000, 0)}
	for i := range groups {
		v := make([]int64, len(sample.Metrics(sample.Group)))
		for p := range v {
			v[p] = int64(i)
		}
		v[sample.TimeToDrain] = sample.Missing
		f.Rows = append(f.Rows, sample.Row{Key: sample.Key{Queue: queueID, Group: domain.NewGroupID()}, QueueName: "orders", GroupName: "billing", Values: v})
	}
	f.Rows = append(f.Rows, sample.Row{Key: sample.Key{Queue: queueID}, QueueName: "orders", Values: make([]int64, len(sample.Metrics(sample.Queue)))})
	queues := []domain.QueueStats{{Ref: domain.QueueRef{Project: project, Queue: queueID}, Retention: 336 * time.Hour}}
	return &seen{&leader.Latest{
		At: f.At, Frames: []sample.Frame{f}, Took: 1500 * time.Millisecond, Missing: 1,
		Projects: []leader.Project{{Project: tenancy.Project{ID: project, Limits: tenancy.DefaultLimits()}, Queues: queues, Used: 77}, {Project: tenancy.Project{ID: "unknown"}, Err: errors.New("x")}},
		Firing:   []leader.FiringCount{{Project: string(project), Severity: "major", Targets: 2}},
	}}
}

func TestFiguresAreExportedAndMissingOnesLeftOut(t *testing.T) {
	tel := start(t, "n1")
	w := watching(2)
	if err := tel.Watch(w, accountOf); err != nil {
		t.Fatal(err)
	}
	text := scrape(t, tel)
	for _, m := range sample.Metrics(sample.Group) {
		if m.ID == "time_to_drain" {
			continue
		}
		line(t, text, m.Prometheus+"{", `queue="orders"`, `group="billing"`, `project="`+string(project)+`"`)
	}
	if strings.Contains(text, "dms_group_time_to_drain_seconds{") {
		t.Error("a figure that is missing is exported")
	}
	if strings.Count(text, `project="unknown"`) != 1 {
		t.Error("a project of which nothing is known is exported")
	}
	for sampleLine, want := range map[string]string{
		"dms_project_stored_bytes{": " 77", "dms_alarm_firing{": " 2", "dms_monitor_watching ": " 1", "dms_monitor_pass_duration_seconds ": " 1.5",
		"dms_monitor_nodes_missing ": " 1", `dms_alarm_notifications_total{result="given_up"}`: " 2", "dms_monitor_passes_lost_total ": " 1",
		`dms_series_dropped{level="group"}`: " 0", "dms_queue_retention_seconds{": " 1.2096e+06",
	} {
		if l := starting(t, text, sampleLine); !strings.HasSuffix(l, want) {
			t.Errorf("%s, want%s", l, want)
		}
	}
	w.latest = nil
	text = scrape(t, tel)
	if l := starting(t, text, "dms_monitor_watching "); !strings.HasSuffix(l, " 0") || strings.Contains(text, "dms_group_") {
		t.Errorf("a node that does not watch exports\n%s", text)
	}
}

func TestTheNumberOfSeriesIsBounded(t *testing.T) {
	tel, err := monitor.Start(monitor.Options{Node: "n1", Series: 10, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	if err := tel.Watch(watching(30), accountOf); err != nil {
		t.Fatal(err)
	}
	m := meterOf(t, tel, new(sample.Traffic))
	for range 30 {
		recordSend(t, m, domain.QueueRef{Project: project, Queue: domain.NewQueueID()}, nil)
	}
	text := scrape(t, tel)
	if n := strings.Count(text, "\ndms_group_messages_available{"); n != 9 {
		t.Errorf("%d groups are exported, want the 9 with the most messages", n)
	}
	if l := starting(t, text, `dms_series_dropped{level="group"}`); !strings.HasSuffix(l, " 21") {
		t.Errorf("%s, want 21", l)
	}
	if strings.Contains(text, "dms_group_messages_available{") && !strings.Contains(text, "} 29\n") {
		t.Error("the largest group is not exported")
	}
	if n := strings.Count(text, "\nmessaging_client_sent_messages_total{"); n > 10 {
		t.Errorf("%d queues have series of their own, want at most 10", n)
	}
}

func TestTheStateOfTheNodeIsExported(t *testing.T) {
	tel := start(t, "n1")
	behind := new(atomic.Pointer[time.Duration])
	if err := tel.Node(func() monitor.Node {
		return monitor.Node{Ready: true, ClockBehind: behind.Load(), RaftGroups: 7, RaftLimit: 9, LedStreams: 2, Behind: 1, DiskFree: -1, StoreUsed: 5,
			OlderKeys: map[string]bool{"1": true, "2": false},
			Load:      []monitor.Load{{Class: "polls", Running: 3, Capacity: 4096, RejectedNode: 6}}}
	}); err != nil {
		t.Fatal(err)
	}
	text := scrape(t, tel)
	for name, want := range map[string]string{
		"dms_node_ready ": " 1", "dms_node_raft_groups ": " 7", "dms_node_raft_groups_limit ": " 9", `dms_node_raft_leaders{kind="queue"}`: " 2", `dms_node_replicas{state="behind"}`: " 1",
		`dms_node_sealing_key_needed{key="1"}`: " 1", `dms_node_sealing_key_needed{key="2"}`: " 0",
		"dms_node_store_used_bytes ": " 5", `dms_node_requests_running{class="polls"}`: " 3", `dms_node_requests_shed_total{class="polls",reason="node_full"}`: " 6",
	} {
		if l := starting(t, text, name); !strings.HasSuffix(l, want) {
			t.Errorf("%s, want%s", l, want)
		}
	}
	for _, name := range []string{"dms_node_disk_free_bytes", "dms_node_clock_behind_seconds"} {
		if strings.Contains(text, name) {
			t.Errorf("%s is exported although it is not known", name)
		}
	}
	ahead := -1500 * time.Millisecond
	behind.Store(&ahead)
	if l := starting(t, scrape(t, tel), "dms_node_clock_behind_seconds "); !strings.HasSuffix(l, " -1.5") {
		t.Errorf("%s, want -1.5", l)
	}
}

func TestLogLinesNameTheTraceTheyBelongTo(t *testing.T) {
	var b bytes.Buffer
	log := slog.New(monitor.TraceLog(slog.NewTextHandler(&b, nil))).With("component", "x").WithGroup("g")
	id, err := trace.TraceIDFromHex("0af7651916cd43dd8448eb211c80319c")
	if err != nil {
		t.Fatal(err)
	}
	span := trace.NewSpanContext(trace.SpanContextConfig{TraceID: id, SpanID: trace.SpanID{1}})
	log.InfoContext(trace.ContextWithSpanContext(t.Context(), span), "within")
	log.InfoContext(t.Context(), "without")
	lines := strings.Split(strings.TrimSpace(b.String()), "\n")
	if len(lines) != 2 || !strings.Contains(lines[0], "trace_id="+id.String()) || strings.Contains(lines[1], "trace_id") {
		t.Errorf("the lines are %q", lines)
	}
}

// A collector that does not answer keeps no node from stopping.
func TestACollectorThatIsAwayDelaysNobody(t *testing.T) {
	away := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	url := away.URL
	away.Close()
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", url)
	tel, err := monitor.Start(monitor.Options{Node: "n1", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	handler := tel.Trace(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !trace.SpanContextFromContext(r.Context()).IsValid() {
			t.Error("the request has no span")
		}
		monitor.Request{Method: "GET", Route: "/x", Status: 500, Code: "c"}.End(r.Context())
	}))
	handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/x", nil))
	if err := tel.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}
