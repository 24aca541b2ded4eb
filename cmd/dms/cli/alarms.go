package cli

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"
)

func onAlarm(run func(s *session, path string, args []string) error) func(*session, []string) error {
	return func(s *session, args []string) error {
		path, _, err := s.find("/alarms", "alarm", args[0])
		if err != nil {
			return err
		}
		return run(s, path, args)
	}
}

func newAlarm() *cobra.Command {
	list := call("list", "List alarms and their status", func(s *session, _ []string) error {
		all, err := s.records("/alarms", url.Values{}, "alarms", math.MaxInt)
		if err != nil {
			return err
		}
		return s.Show(all, alarmTable(all))
	}, "dms alarm list")
	show := call("show ALARM", "Show an alarm and the queues for which it fires", onAlarm(func(s *session, path string, _ []string) error {
		return s.showResponse(http.MethodGet, path, nil)
	}), "dms alarm show backlog")
	create := call("create FILE", "Create an alarm from a JSON definition", func(s *session, args []string) error {
		body, err := s.readJSON(args[0])
		if err != nil {
			return err
		}
		created, err := s.postOnce("/alarms", body)
		if err != nil {
			return err
		}
		return s.showDetails(created)
	}, "dms alarm create backlog.json")
	create.Long = `Create an alarm from a JSON file (- for standard input), such as:

    {"name": "backlog", "metric": "available_messages",
     "comparison": ">", "threshold": 1000}

See NewAlarm in /openapi.yaml for all fields, and "dms api GET /metrics" for the metrics.`
	replace := call("replace ALARM FILE", "Replace an alarm's definition", onAlarm(func(s *session, path string, args []string) error {
		return s.sendFile(http.MethodPut, path, args[1])
	}), "dms alarm replace backlog backlog.json")
	var muteFor time.Duration
	mute := call("mute ALARM", "Mute or unmute an alarm's notifications", onAlarm(func(s *session, path string, _ []string) error {
		if muteFor%time.Second != 0 {
			return Usage("--for must be whole seconds")
		}
		return s.showResponse(http.MethodPost, path+"/mute", object{"seconds": muteFor.Seconds()})
	}), "dms alarm mute backlog --for 30m")
	mute.Flags().DurationVar(&muteFor, "for", time.Hour, "mute duration; 0 unmutes")
	history := call("history ALARM", "List an alarm's state changes and notifications", onAlarm(func(s *session, path string, _ []string) error {
		return s.showResponse(http.MethodGet, path+"/history", nil)
	}), "dms alarm history backlog")
	test := call("test ALARM", "Send a test notification to each webhook", onAlarm(testWebhooks), "dms alarm test backlog")
	remove := call("delete ALARM", "Delete an alarm", onAlarm(func(s *session, path string, args []string) error {
		return s.delete(path, newDeletion("alarm %q", args[0]))
	}), "dms alarm delete backlog")
	Destructive(remove)
	return Family("alarm", "Manage alarms", list, show, create, replace, mute, history, test, remove)
}

// alarmTable lists alarms. One that has nothing to watch is not shown as "ok".
func alarmTable(alarms []record) [][]string {
	columns := []string{"name", "status", "metric", "queue_id", "queue_name"}
	table := tableOf(alarms, columns...)
	for i, a := range alarms {
		if missing := cell(a, "missing"); missing != "" && cell(a, "status") != "disabled" {
			table[i+1][slices.Index(columns, "status")] = missing + " missing"
		}
	}
	return table
}

func testWebhooks(s *session, path string, _ []string) error {
	var result struct{ Deliveries []record }
	if err := s.Call(s.cmd.Context(), http.MethodPost, path+"/test", nil, &result); err != nil {
		return err
	}
	err := s.Show(result.Deliveries, tableOf(result.Deliveries, "url", "success", "error"))
	for i, d := range result.Deliveries {
		if cell(d, "success") != "true" {
			err = errors.Join(err, fmt.Errorf("webhook %d failed", i+1))
		}
	}
	return err
}
