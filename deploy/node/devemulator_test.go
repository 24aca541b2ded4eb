package node

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"dms/tenancy/base/testkit"
)

// expectQuery sends an unsigned request of the Query protocol and checks a part of the response.
func expectQuery(t *testing.T, target, form, want string) {
	t.Helper()
	client := &http.Client{CheckRedirect: testkit.NoRedirect, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Post(target, "application/x-www-form-urlencoded", strings.NewReader(form))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); err != nil || !strings.Contains(string(body), want) {
		t.Fatalf("%s %s: got %s, %v; want %s", target, form, body, err, want)
	}
}

func TestDevEmulatesSQS(t *testing.T) {
	t.Parallel()
	d, _ := startDev(t, t.TempDir(), func(o *DevOptions) { o.AnyCredentials = true })
	expectQuery(t, d.URL(), "Action=GetCallerIdentity&Version=2011-06-15", `xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><GetCallerIdentityResult>`+
		"<Arn>arn:aws:iam::008965518274:user/DMSDEMOKEY1</Arn><UserId>DMSDEMOKEY1</UserId><Account>008965518274</Account>")
	expectQuery(t, d.URL(), "Action=ListQueues&Version=2011-06-15", "InvalidAction")
	expectQuery(t, d.URL(), "Action=GetCallerIdentity&Version=2012-11-05", "InvalidAction")

	expectQuery(t, d.URL(), "Action=CreateQueue&QueueName=dlq&Attribute.1.Name=RedriveAllowPolicy&Attribute.1.Value="+
		url.QueryEscape(`{"redrivePermission":"byQueue","sourceQueueArns":["arn:aws:sqs:us-east-1:000000000000:jobs"]}`), "<QueueUrl>")
	expectQuery(t, d.URL(), "Action=CreateQueue&QueueName=jobs&Attribute.1.Name=RedrivePolicy&Attribute.1.Value="+
		url.QueryEscape(`{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dlq","maxReceiveCount":2}`), "<QueueUrl>")
	expectQuery(t, d.URL(), "Action=GetQueueUrl&QueueName=jobs&QueueOwnerAWSAccountId=123456789012", "<QueueUrl>")
	for _, path := range []string{"/000000000000/dlq", "/123456789012/dlq", "/queue/dlq"} {
		expectQuery(t, d.URL()+path, "Action=ListDeadLetterSourceQueues", "/jobs</QueueUrl>")
		expectQuery(t, d.URL(), "Action=SendMessage&MessageBody=x&QueueUrl="+d.URL()+path, "<MessageId>")
	}

	// Policies are stored only.
	expectQuery(t, d.URL(), "Action=CreateQueue&QueueName=open&Attribute.1.Name=Policy&Attribute.1.Value="+
		url.QueryEscape(`{"Statement":[{"Effect":"Deny","Principal":"*","Action":"*"},{"Effect":"Deny"}]}`), "<QueueUrl>")
	expectQuery(t, d.URL()+"/queue/open", "Action=SendMessage&MessageBody=x", "<MessageId>")

	// The console has an identity provider here, so access key sign-in is off.
	expectQuery(t, d.URL()+"/console/session", "", "method_not_allowed")
}

func TestDevAllowsWildcardAddressesOnRequest(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]bool{"0.0.0.0:9324": true, "[::]:9324": true, "127.0.0.1:9324": true, "192.0.2.1:9324": false} {
		if _, _, err := (DevOptions{Listen: address, AllowRemote: true}).config(); (err == nil) != want {
			t.Errorf("%s: got %v, want accepted = %v", address, err, want)
		}
		if got := (variant{localURL: true}).urlHost(address); want && got != "127.0.0.1:9324" {
			t.Errorf("%s: URLs name %s", address, got)
		}
	}
}

func TestDevAccountNumber(t *testing.T) {
	t.Parallel()
	for _, account := range []string{"0", "0000-0000-00", "0000000000000"} {
		if _, _, err := (DevOptions{Account: account}).config(); err == nil {
			t.Errorf("the account %q is accepted", account)
		}
	}
	d, _ := startDev(t, t.TempDir(), func(o *DevOptions) {
		o.AnyCredentials, o.Account = true, "000000000000"
		o.Definitions = new(`queues: [{name: q, sqs_attributes: {}}, {name: signed, sqs_attributes: {}}]
topics: [{name: t, subscriptions: [{queue: q}, {queue: signed, attributes: {SignMessages: true}}]}]`)
	})
	const sns, topic, queue = "Version=2010-03-31&Action=", "arn:aws:sns:local-1:000000000000:t", "arn:aws:sqs:local-1:000000000000:q"
	for _, path := range []string{"", "/000000000000", "/000000000000/"} {
		for _, call := range [][2]string{
			{"Action=GetCallerIdentity&Version=2011-06-15", "<Account>000000000000<"},
			{"Action=CreateQueue&QueueName=jobs", d.URL() + "/000000000000/jobs<"},
			{"Action=ListQueues", d.URL() + "/000000000000/q<"},
			{"Action=GetQueueAttributes&AttributeName.1=All&QueueUrl=q", queue},
			{sns + "CreateTopic&Name=t", topic},
			{sns + "ListSubscriptions", queue},
			{sns + "Publish&Message=m&TopicArn=" + topic, "<MessageId>"},
			{"Action=ReceiveMessage&WaitTimeSeconds=20&QueueUrl=q", topic},
			{"Action=ReceiveMessage&WaitTimeSeconds=20&QueueUrl=signed", d.URL() + "/SimpleNotificationService-"},
		} {
			expectQuery(t, d.URL()+path, call[0], call[1])
		}
	}
}
