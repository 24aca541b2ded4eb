package facade_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"dms/facade"
	"dms/facade/ports"
	"dms/mapping/domain"
	"dms/monitor/alarm"
	"dms/monitor/history"
	"dms/monitor/sample"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// fakeBroker combines the fakes of the broker's parts. A method that none of them has panics.
type fakeBroker struct {
	*fake
	fakeTargets
	fakeTriage
	fakeSQS
	fakeFilterTests
	unimplemented
}

// Embedding one of these types puts an interface's methods below those of the other fields.
type (
	otherBroker      struct{ ports.Broker }
	unimplemented    struct{ otherBroker }
	otherCredentials struct{ ports.Credentials }
)

// brokerOf returns a broker whose one group has the target.
func brokerOf(f *fake, target *domain.GroupTarget) ports.Broker {
	w := &f.workbench
	return fakeBroker{fake: f, fakeTargets: fakeTargets{w, target}, fakeTriage: fakeTriage{w}, fakeSQS: fakeSQS{w}, fakeFilterTests: fakeFilterTests{w}}
}

func (b fakeBroker) SelectQueues(ctx context.Context, p tenancy.ProjectID, _ domain.Detail, limit int, wanted func(domain.QueueID, string) bool) ([]domain.Queue, error) {
	all, err := b.Queues(ctx, p)
	all = slices.DeleteFunc(all, func(q domain.Queue) bool { return !wanted(q.Ref.Queue, q.Name) })
	slices.SortFunc(all, func(a, b domain.Queue) int { return strings.Compare(a.Name, b.Name) })
	return all[:min(limit, len(all))], err
}

func (fakeBroker) SharedTopics(context.Context, domain.QueueRef) ([]string, error) { return nil, nil }

func (fakeBroker) Flows(context.Context, tenancy.ProjectID) (domain.Flows, error) {
	return domain.Flows{}, nil
}

// fakeMeter counts the messages that the service reports.
type fakeMeter struct{ sent, received atomic.Int64 }

func (*fakeMeter) StartSend(ctx context.Context, _ []domain.Message) context.Context { return ctx }

func (m *fakeMeter) RecordSend(_ context.Context, _ domain.QueueRef, _ domain.Send, _ time.Time, sent []domain.Sent, _ error) {
	m.sent.Add(int64(len(sent)))
}

func (m *fakeMeter) RecordReceive(_ context.Context, _ domain.GroupRef, _ domain.Kind, _ time.Time, got []domain.Delivery, _ error) {
	m.received.Add(int64(len(got)))
}

// noMonitoring has no samples and no alarms.
type noMonitoring struct{}

var errNoAlarm = &errcode.Error{Code: errcode.AlarmNotFound}

func (noMonitoring) Query(context.Context, tenancy.ProjectID, history.Query, time.Time) ([]history.Series, error) {
	return nil, nil
}
func (noMonitoring) Last(context.Context, tenancy.ProjectID) (sample.Frame, bool, error) {
	return sample.Frame{}, false, nil
}
func (noMonitoring) Alarms(context.Context, tenancy.ProjectID) ([]alarm.Rule, []alarm.State, error) {
	return nil, nil, nil
}
func (noMonitoring) Alarm(context.Context, tenancy.ProjectID, alarm.ID) (alarm.Rule, alarm.State, error) {
	return alarm.Rule{}, alarm.State{}, errNoAlarm
}
func (noMonitoring) CreateAlarm(context.Context, tenancy.ProjectID, alarm.Rule) (alarm.Rule, error) {
	return alarm.Rule{}, &errcode.Error{Code: errcode.QuotaExceeded}
}
func (noMonitoring) ReplaceAlarm(context.Context, tenancy.ProjectID, alarm.ID, alarm.Rule) (alarm.Rule, error) {
	return alarm.Rule{}, errNoAlarm
}
func (noMonitoring) DeleteAlarm(context.Context, tenancy.ProjectID, alarm.ID) error {
	return errNoAlarm
}
func (noMonitoring) MuteAlarm(context.Context, tenancy.ProjectID, alarm.ID, time.Time) (alarm.Rule, error) {
	return alarm.Rule{}, errNoAlarm
}
func (noMonitoring) TestAlarm(context.Context, tenancy.ProjectID, alarm.ID) ([]alarm.Delivery, error) {
	return nil, errNoAlarm
}
func (noMonitoring) History(context.Context, tenancy.ProjectID, alarm.ID) ([]alarm.Event, error) {
	return nil, errNoAlarm
}
func (noMonitoring) HasWebhook(context.Context, tenancy.ProjectID, alarm.ID, alarm.Webhook) (bool, error) {
	return false, errNoAlarm
}
func (noMonitoring) CheckAlarm(alarm.Rule) error { return nil }
func (noMonitoring) MaxAlarms() int              { return 0 }

// fakeCredentials accepts no Basic authentication, and has no temporary credentials.
type fakeCredentials struct {
	*fake
	otherCredentials
}

func (fakeCredentials) VerifyBasic(string, string, string) (tenancy.Identity, error) {
	return tenancy.Identity{}, tenancy.ErrUnauthenticated
}

// The parts of ports.Credentials that tests replace.
type (
	tokenVerifier interface {
		VerifyToken(context.Context, string) (tenancy.Identity, time.Time, error)
	}
	tokenExchange interface {
		tokenVerifier
		VerifyIDToken(context.Context, string, string) (tenancy.Identity, time.Time, error)
		Issue(tenancy.Identity, time.Time) (string, time.Time, error)
	}
	roleExchange interface {
		VerifyWebIdentity(context.Context, string) (tenancy.Identity, time.Time, error)
		IssueTemporary(tenancy.Identity, string, time.Time) (tenancy.TemporaryCredentials, error)
	}
	keyVerifier interface {
		VerifyRequest(*http.Request, []string, func() ([]byte, error)) (tenancy.Identity, error)
		VerifyBasic(keyID, secret, source string) (tenancy.Identity, error)
	}
)

func useTokens(o *facade.Options, v tokenVerifier) {
	o.Credentials = struct {
		tokenVerifier
		otherCredentials
	}{v, otherCredentials{o.Credentials}}
}

func useExchange(o *facade.Options, v tokenExchange) {
	o.Credentials = struct {
		tokenExchange
		otherCredentials
	}{v, otherCredentials{o.Credentials}}
}

func useRoles(o *facade.Options, v roleExchange) {
	o.Credentials = struct {
		roleExchange
		otherCredentials
	}{v, otherCredentials{o.Credentials}}
}

func useKeys(o *facade.Options, v keyVerifier) {
	o.Credentials = struct {
		keyVerifier
		otherCredentials
	}{v, otherCredentials{o.Credentials}}
}
