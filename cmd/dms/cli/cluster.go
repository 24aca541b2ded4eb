package cli

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"dms/monitor/cluster"

	"github.com/spf13/cobra"
)

func newCluster() *cobra.Command {
	cmd := call("cluster", "Show cluster health (operator role)", func(s *session, _ []string) error {
		var state struct {
			cluster.State
			Held []heldProject `json:"held_projects,omitzero"`
		}
		err := s.Call(s.cmd.Context(), http.MethodGet, "/admin/v1/cluster", nil, &state.State)
		if err != nil {
			return err
		}
		if state.Leader != "" { // without a quorum, only the cluster's state is served
			if state.Held, err = s.heldProjects(); err != nil {
				s.cmd.PrintErrf("warning: failed to list the held projects: %v\n", err)
			}
		}
		table := [][]string{{"NODE", "READY", "VERSION", "UPTIME", "DISK FREE", ""}}
		for _, n := range state.Nodes {
			free := number(n.Disk.Free>>30) + " GiB"
			table = append(table, []string{n.Name, yesNo(n.Ready), n.Version, durationText(time.Duration(n.Uptime) * time.Second), free, remarks(n)})
		}
		for _, name := range state.Silent {
			table = append(table, []string{name, "no", "-", "-", "-", "not responding"})
		}
		if slices.ContainsFunc(state.Nodes, func(n cluster.Node) bool { return len(n.KeysDiffer) > 0 }) {
			table = append(table, []string{"warning: the nodes have different keys, and may reject each other's tokens and receipt handles; see DMSKeysDiffer in the runbook"})
		}
		if len(state.Held) > 0 {
			table = append(table, []string{heldLine(state.Held)})
		}
		if state.Backups != nil {
			table = append(table, []string{backupsLine(*state.Backups)})
		}
		if state.Advice != "" {
			table = append(table, []string{state.Advice})
		}
		if err := s.Show(state, append([][]string{{state.Verdict}}, table...)); err != nil || state.Stores {
			return err
		}
		return errors.New("the cluster cannot accept writes")
	}, "dms cluster")
	cmd.Long = `Show each node's state, how many node failures the cluster can tolerate, the held projects,
and the age of the last backup. Exits with 1 if the cluster cannot accept writes. Requires the
operator role.`
	return cmd
}

func heldLine(held []heldProject) string {
	const shown = 5
	var names []string
	for _, p := range held[:min(len(held), shown)] {
		names = append(names, p.String())
	}
	if len(held) > shown {
		names = append(names, "...")
	}
	return fmt.Sprintf(`held: %s (%s); no endpoint is called until "dms project activate"`, Counted(len(held), "project"), strings.Join(names, ", "))
}

func backupsLine(b cluster.Backups) string {
	if b.Projects == 0 {
		return "last backup: none"
	}
	line := "last backup: " + durationText(time.Duration(b.OldestAge)*time.Second) + " ago"
	if b.Projects+b.Without > 1 {
		line += " (oldest: project " + b.OldestProject + ")"
	}
	if b.Without > 0 {
		line += "; none for " + Counted(b.Without, "project")
	}
	return line
}

func remarks(n cluster.Node) string {
	var all []string
	if n.Why != "" {
		all = append(all, n.Why)
	}
	if len(n.KeysDiffer) > 0 {
		all = append(all, "keys differ from "+strings.Join(n.KeysDiffer, ", "))
	}
	for _, m := range n.Members {
		if m.Zone != "" {
			all = append(all, "zone "+m.Zone)
		}
		if m.Leaving {
			all = append(all, fmt.Sprintf("retiring: %s to move", Counted(max(m.Groups-1, 0), "replica"))) // but for the cluster's own group
		}
	}
	return strings.Join(all, "; ")
}

func newNode() *cobra.Command {
	const path = "/admin/v1/cluster/members/"
	retire := call("retire NODE", "Move a running node's replicas away, then remove the node", func(s *session, args []string) error {
		if err := s.confirm("Retire node %q permanently", args[0]); err != nil {
			return err
		}
		if err := s.Call(s.cmd.Context(), http.MethodPost, path+url.PathEscape(args[0])+"/retire", nil, nil); err != nil {
			return err
		}
		s.cmd.PrintErrln(`retirement started; "dms cluster" shows the progress`)
		return nil
	}, "dms node retire dms-4")
	remove := call("remove NODE", "Remove a permanently lost node; start its replacement first", func(s *session, args []string) error {
		if err := s.confirm("Remove node %q permanently", args[0]); err != nil {
			return err
		}
		return s.showResponse(http.MethodDelete, path+url.PathEscape(args[0]), nil)
	}, "dms node remove dms-2")
	Destructive(retire, remove)
	return Family("node", "Retire and remove nodes (operator role)", retire, remove)
}
