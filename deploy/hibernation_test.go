package deploy_test

import (
	"testing"
	"time"

	"dms/deploy"
	"dms/deploy/deploytest"
)

func TestIdleQueueHibernatesAndResumes(t *testing.T) {
	t.Parallel()
	c := deploytest.Start(t, func(c *deploy.Config) { c.Queues.SleepAfter = time.Second })
	first, second, third := c.Manager(t, 0), c.Manager(t, 1), c.Manager(t, 2)
	queue, group := first.MakeQueue()
	third.Must(200, "GET", group+"/messages?time_wait=1", "", nil)
	c.WaitAsleep(t, queue)
	var all struct{ Queues []struct{ Name string } }
	if second.Must(200, "GET", "/queues", "", &all); len(all.Queues) != 1 || all.Queues[0].Name != "orders" {
		t.Errorf("the queues are %+v", all)
	}
	second.Must(200, "GET", queue, "", nil)
	second.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"a"}]}`, nil)
	var got []struct{ Message struct{ Body string } }
	third.Must(200, "GET", group+"/messages?time_wait=30", "", &got)
	if len(got) != 1 || got[0].Message.Body != "a" {
		t.Errorf("%+v comes, want a", got)
	}
}
