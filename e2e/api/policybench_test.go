package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/deploy/node/nodetest"
	"dms/facade/api"
	"dms/facade/service/sqsqueue"
	"dms/tenancy"
)

// BenchmarkPolicies reports throughput as the median ratio of short rounds that alternate with their yardstick:
//
//	go test -C e2e ./api -run - -bench Policies -benchtime 40x
func BenchmarkPolicies(b *testing.B) {
	c := nodetest.Start(b)
	project := func(i int) (*nodetest.Caller, string) {
		id := c.AccessKey(i).Project
		caller, transport := nodetest.NewCaller(b, c.URL(b, 0), id, c.Token(b, id, tenancy.Manager)), &http.Transport{MaxIdleConnsPerHost: 8}
		caller.Client.Transport = transport
		b.Cleanup(transport.CloseIdleConnections)
		return caller, sqsqueue.Account(string(id))
	}
	shop, shopAccount := project(0)
	other, otherAccount := project(1)
	queue := func(in *nodetest.Caller, name, statements string) (messages, group string) {
		request, made := api.NewAWSQueue{Name: name, Attributes: map[string]string{}}, nodetest.Created{}
		if statements != "" {
			request.Attributes["Policy"] = `{"Statement":[` + statements + `]}`
		}
		body, _ := json.Marshal(request)
		in.Must(201, "POST", "/sqs-queues", string(body), &made)
		var list struct{ Groups []api.Ref }
		in.Must(200, "GET", "/queues/"+made.ID+"/groups", "", &list)
		return "/queues/" + made.ID + "/messages", "/queues/" + made.ID + "/groups/" + list.Groups[0].ID
	}
	compare := func(b *testing.B, yardstick, measured func()) {
		timed := func(round func()) float64 {
			begin := time.Now()
			round()
			return time.Since(begin).Seconds()
		}
		yardstick()
		measured()
		var ratios []float64
		for b.Loop() {
			before, with, again, after := timed(yardstick), timed(measured), timed(measured), timed(yardstick)
			ratios = append(ratios, (before+after)/(with+again))
		}
		slices.Sort(ratios)
		b.ReportMetric(ratios[len(ratios)/2], "ratio")
	}

	cycle := func(name, statements string) func() {
		messages, group := queue(shop, name, statements)
		return func() {
			var clients sync.WaitGroup
			for range 8 {
				clients.Go(func() {
					for range 10 {
						var got []struct{ Handler string }
						shop.Must(201, "POST", messages, oneToSend, nil)
						if shop.Must(200, "GET", group+"/messages?max_msgs=1", "", &got); len(got) == 1 {
							shop.Must(200, "POST", group+"/ack", fmt.Sprintf(`{"message":[{"handler":%q,"status":"success"}]}`, got[0].Handler), nil)
						}
					}
				})
			}
			clients.Wait()
		}
	}
	const deny = `{"Effect":"Deny","Principal":"*","Action":"sqs:*","Condition":{"ArnLike":{"aws:PrincipalArn":"arn:aws:iam::*:user/intern-*"}}}`
	plain, control, guarded := cycle("plain", ""), cycle("control", ""), cycle("guarded", strings.Repeat(deny+",", 9)+deny)
	b.Run("control", func(b *testing.B) { compare(b, plain, control) })
	b.Run("ten statements", func(b *testing.B) { compare(b, plain, guarded) })

	delivery := func(name string, in *nodetest.Caller, account string) func() {
		queue(in, name, `{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage","Condition":{"StringEquals":{"aws:SourceAccount":"`+shopAccount+`"}}}`)
		var topic nodetest.Created
		shop.Must(201, "POST", "/topics", `{"name":"`+name+`"}`, &topic)
		shop.Must(201, "POST", "/topics/"+topic.ID+"/subscriptions", `{"queue":"`+sqsqueue.ARN("local-1", account, name)+`"}`, nil)
		return func() {
			shop.Must(201, "POST", "/queues/"+topic.ID+"/bulk/messages", bulkOf(1000, 1000), nil)
			for backlog := int64(1); backlog > 0; time.Sleep(2 * time.Millisecond) {
				var list struct{ Groups []api.Group }
				shop.Must(200, "GET", "/queues/"+topic.ID+"/groups", "", &list)
				backlog = list.Groups[0].Available
			}
		}
	}
	own, shared := delivery("own", shop, shopAccount), delivery("shared", other, otherAccount)
	b.Run("delivery to another project", func(b *testing.B) { compare(b, own, shared) })
}
