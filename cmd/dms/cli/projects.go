package cli

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"

	"dms/facade/api"
	"dms/tenancy"
	"dms/tenancy/base/textfile"

	"github.com/spf13/cobra"
)

const projectsPath = "/admin/v1/projects"

func newProject() *cobra.Command {
	show := call("show PROJECT", "Show a project's quotas and usage", func(s *session, args []string) error {
		path, _, err := s.find(projectsPath, "project", args[0])
		if err != nil {
			return err
		}
		return showView(s, http.MethodGet, path+"?include_usage=true&include_health=true", nil, describeProject)
	}, "dms project show shop")
	var o projectOptions
	create := call("create NAME", "Create a project", func(s *session, args []string) error {
		body, err := o.request(s)
		if err != nil {
			return err
		}
		body.Name = &args[0]
		if err := s.checkProjectName(args[0], o.id); err != nil {
			if !errors.Is(err, errProjectName) || o.id == "" {
				return err
			}
			s.cmd.PrintErrf("warning: %v; commands will need the ID\n", err)
		}
		created, err := s.postOnce(projectsPath, api.NewProject{ID: ifChanged(s, "id", o.id), FirstKey: o.firstKey, ProjectChange: body})
		if err != nil {
			return err
		}
		return showDescribed(s, created, describeProject)
	}, "dms project create shop --first-key --stored 2GiB")
	create.Long = `Create a project. Quotas default to tenants.limits in the configuration. Operators cannot
create keys in an existing project: use --first-key, or grant access through your identity
provider or access_keys in the configuration.

A name that another project has is rejected, unless --id is set.`
	create.Flags().BoolVar(&o.firstKey, "first-key", false, "also create a manager access key; the secret is shown once")
	create.Flags().StringVar(&o.id, "id", "", "project ID, 32 hexadecimal digits; random by default")
	update := call("update PROJECT", "Update a project's name or quotas", func(s *session, args []string) error {
		body, err := o.request(s)
		if err != nil {
			return err
		}
		if body == (api.ProjectChange{}) {
			return errNoChange
		}
		path, p, err := s.find(projectsPath, "project", args[0])
		if err == nil && s.changed("name") && o.name != cell(p, "name") {
			err = s.checkProjectName(o.name, cell(p, "id"))
		}
		if err != nil {
			return err
		}
		return showView(s, http.MethodPatch, path, body, describeProject)
	}, "dms project update shop --queues 100", "dms project update shop --requests-per-second 200 --bytes-per-second 5MiB")
	update.Long = `Update a project's name or quotas. The change is in force on all nodes within seconds, and
appears in the project's own audit trail.

The rate quotas slow the project's sends, and never its consumers.`
	update.Flags().StringVar(&o.name, "name", "", "new name")
	for _, cmd := range []*cobra.Command{create, update} {
		cmd.Flags().IntVar(&o.queues, "queues", 0, "maximum number of queues")
		cmd.Flags().IntVar(&o.groups, "groups-per-queue", 0, "maximum number of consumer groups per queue")
		cmd.Flags().IntVar(&o.topics, "topics", 0, "maximum number of topics")
		cmd.Flags().IntVar(&o.subscriptions, "subscriptions-per-topic", 0, "maximum number of subscriptions per topic, and of groups with a target per queue")
		cmd.Flags().IntVar(&o.alarms, "alarms", 0, "maximum number of alarms; 0 is the cluster's default")
		cmd.Flags().StringVar(&o.stored, "stored", "", "storage quota, such as 2GiB")
		cmd.Flags().IntVar(&o.requests, "requests-per-second", 0, "maximum rate of requests that send messages, on all nodes together; 0 is no quota")
		cmd.Flags().StringVar(&o.bytes, "bytes-per-second", "", "maximum rate of the bytes of those requests, such as 5MiB; 0 is no quota")
	}
	remove := call("delete PROJECT", "Delete a project and all its data", func(s *session, args []string) error {
		path, p, err := s.find(projectsPath, "project", args[0])
		if err != nil {
			return err
		}
		if cell(p, "move") == string(tenancy.MoveDone) {
			s.cmd.PrintErrln("warning: tenants.auto_provision or a configured access key can recreate the project here, empty; route no client to this cluster")
		}
		return s.delete(path, newDeletion("project %q (%s) and all its data: %s", cell(p, "name"), cell(p, "id"), s.describeProjectContents(path)))
	}, "dms project delete shop")
	Destructive(remove)
	return Family("project", "Manage projects (operator role)", newProjectList(), show, create, update, remove, newFreeze(), newUnfreeze(), newActivate())
}

var errProjectName = errors.New("the name is taken")

// checkProjectName fails if another project has the name. The API allows equal names, because identity providers assign them too.
func (s *session) checkProjectName(name, id string) error {
	all, err := s.records(projectsPath, url.Values{}, "projects", math.MaxInt)
	for _, p := range all {
		if name != "" && cell(p, "name") == name && cell(p, "id") != id {
			return fmt.Errorf("%w: project %s is named %q", errProjectName, cell(p, "id"), name)
		}
	}
	return err
}

type projectOptions struct {
	id, name, stored       string
	queues, groups, alarms int
	topics, subscriptions  int
	requests               int
	bytes                  string
	firstKey               bool
}

func (o *projectOptions) request(s *session) (api.ProjectChange, error) {
	body := api.ProjectChange{Name: ifChanged(s, "name", o.name), Limits: api.LimitsChange{
		Queues: ifChanged(s, "queues", o.queues), GroupsPerQueue: ifChanged(s, "groups-per-queue", o.groups),
		Topics: ifChanged(s, "topics", o.topics), SubscriptionsPerTopic: ifChanged(s, "subscriptions-per-topic", o.subscriptions),
		Alarms: ifChanged(s, "alarms", o.alarms), RequestsPerSecond: ifChanged(s, "requests-per-second", o.requests),
	}}
	var errs [2]error
	body.Limits.StoredBytes, errs[0] = sizeIfChanged(s, "stored", o.stored)
	body.Limits.BytesPerSecond, errs[1] = sizeIfChanged(s, "bytes-per-second", o.bytes)
	return body, cmp.Or(errs[:]...)
}

func sizeIfChanged(s *session, flag, value string) (*int64, error) {
	if !s.changed(flag) {
		return nil, nil
	}
	size, err := textfile.ParseBytes(value)
	if err != nil {
		return nil, Usage("--" + flag + ": " + err.Error())
	}
	return &size, nil
}
