package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"dms/monitor/cluster"

	"github.com/spf13/cobra"
)

// listing makes a command that shows a list of the API. Columns are members of its elements.
func listing(short, path, member string, columns ...string) *cobra.Command {
	return call("list", short, func(s *session, _ []string) error {
		var answer map[string]json.RawMessage
		if err := s.Call(s.cmd.Context(), http.MethodGet, path, nil, &answer); err != nil {
			return err
		}
		var rows []map[string]json.RawMessage
		if err := json.Unmarshal(answer[member], &rows); err != nil {
			return err
		}
		table := [][]string{make([]string, len(columns))}
		for i, name := range columns {
			table[0][i] = strings.ToUpper(strings.ReplaceAll(name, "_", " "))
		}
		for _, r := range rows {
			line := make([]string, len(columns))
			for i, name := range columns {
				line[i] = strings.Trim(bodyOf(r[name]), "[]")
			}
			table = append(table, line)
		}
		return s.show(rows, table)
	})
}

func newKey() *cobra.Command {
	var made struct {
		Description string   `json:"description,omitempty"`
		Roles       []string `json:"roles"`
	}
	create := call("create", "Make an access key; its secret is shown once", func(s *session, _ []string) error {
		var key struct {
			ID     string `json:"id"`
			Secret string `json:"secret"`
		}
		if err := s.Call(s.cmd.Context(), http.MethodPost, "/access-keys", made, &key); err != nil {
			return err
		}
		return s.show(key, [][]string{{"ID", "SECRET"}, {key.ID, key.Secret}})
	})
	create.Flags().StringSliceVar(&made.Roles, "role", []string{"producer", "consumer"}, "viewer, producer, consumer or manager")
	create.Flags().StringVar(&made.Description, "description", "", "who uses it")
	remove := call("delete KEY", "Delete an access key", func(s *session, args []string) error {
		return s.Call(s.cmd.Context(), http.MethodDelete, "/access-keys/"+args[0], nil, nil)
	})
	return family("key", "List, make and delete access keys", listing("List the access keys of the project", "/access-keys", "access_keys", "id", "roles", "description", "last_used_at", "expires_at"), create, remove)
}

func newAlarm() *cobra.Command {
	return family("alarm", "See the alarms of the project", listing("List the alarms", "/alarms", "alarms", "name", "state", "metric", "queue"))
}

func newProject() *cobra.Command {
	return family("project", "See the projects, as an operator", listing("List the projects", "/admin/v1/projects", "projects", "id", "name"))
}

func newCluster() *cobra.Command {
	cmd := call("cluster", "Say how the nodes are, as an operator", func(s *session, _ []string) error {
		var state cluster.State
		if err := s.Call(s.cmd.Context(), http.MethodGet, "/admin/v1/cluster", nil, &state); err != nil {
			return err
		}
		table := [][]string{{"NODE", "READY", "VERSION", "UP FOR", "DISK FREE", ""}}
		for _, n := range state.Nodes {
			ready := "yes"
			if !n.Ready {
				ready = "no"
			}
			free := number(n.Disk.Free>>30) + " GiB"
			table = append(table, []string{n.Name, ready, n.Version, (time.Duration(n.Uptime) * time.Second).String(), free, remarks(n)})
		}
		if state.Advice != "" {
			table = append(table, []string{state.Advice})
		}
		return s.show(state, append([][]string{{state.Verdict}}, table...))
	})
	cmd.GroupID = forPeople
	return cmd
}

// remarks are what else there is to say of a node.
func remarks(n cluster.Node) string {
	var all []string
	if n.Why != "" {
		all = append(all, n.Why)
	}
	for _, m := range n.Members {
		if m.Zone != "" {
			all = append(all, "zone "+m.Zone)
		}
		if m.Leaving {
			all = append(all, fmt.Sprintf("leaves: %d to move", max(m.Groups-1, 0))) // but for the cluster's own group
		}
	}
	return strings.Join(all, "; ")
}

func newStatus() *cobra.Command {
	cmd := call("status", "Say which queues have messages that wait, and dead letters", func(s *session, _ []string) error {
		type line struct {
			Queue   string `json:"queue"`
			Group   string `json:"group"`
			Waiting int64  `json:"waiting"`
			Dead    int64  `json:"dead_letters"`
		}
		queues, err := s.Queues(s.cmd.Context())
		if err != nil {
			return err
		}
		all, table := []line{}, [][]string{{"QUEUE", "GROUP", "WAITING", "DEAD LETTERS"}}
		for _, q := range queues {
			groups, err := s.Groups(s.cmd.Context(), q.ID)
			if err != nil {
				return err
			}
			for _, g := range groups {
				if g.Available > 0 || g.DeadAvailable > 0 {
					all = append(all, line{q.Name, g.Name, g.Available, g.DeadAvailable})
					table = append(table, []string{q.Name, g.Name, number(g.Available), number(g.DeadAvailable)})
				}
			}
		}
		if len(all) == 0 {
			table = [][]string{{"nothing waits"}}
		}
		return s.show(all, table)
	})
	cmd.GroupID = forPeople
	return cmd
}
