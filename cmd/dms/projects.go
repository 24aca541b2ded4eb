package main

import (
	"net/http"

	"dms/deploy/config"

	"github.com/spf13/cobra"
)

const projectsPath = "/admin/v1/projects"

func newProject() *cobra.Command {
	list := call("list", "List projects and their quotas", func(s *session, _ []string) error {
		return s.showList(projectsPath, "projects", "id", "name", "limits.queues", "limits.groups_per_queue", "limits.stored_bytes")
	}, "dms project list")
	var o projectOptions
	create := call("create NAME", "Create a project", func(s *session, args []string) error {
		body, err := o.request(s)
		if err != nil {
			return err
		}
		body["name"] = args[0]
		return s.showResponse(http.MethodPost, projectsPath, body)
	}, "dms project create shop --stored 2GiB")
	create.Long = `Create a project. Quotas default to tenants.limits in the configuration. Grant access
to the project through your identity provider or access_keys in the configuration.`
	create.Flags().StringVar(&o.id, "id", "", "project ID, 32 hexadecimal digits; random by default")
	update := call("update PROJECT", "Update a project's name or quotas", func(s *session, args []string) error {
		body, err := o.request(s)
		if err != nil {
			return err
		}
		if len(body) == 0 {
			return errNoChange
		}
		path, _, err := s.find(projectsPath, "project", args[0])
		if err != nil {
			return err
		}
		return s.showResponse(http.MethodPatch, path, body)
	}, "dms project update shop --queues 100")
	update.Flags().StringVar(&o.name, "name", "", "new name")
	for _, cmd := range []*cobra.Command{create, update} {
		cmd.Flags().IntVar(&o.queues, "queues", 0, "maximum number of queues")
		cmd.Flags().IntVar(&o.groups, "groups-per-queue", 0, "maximum number of consumer groups per queue")
		cmd.Flags().StringVar(&o.stored, "stored", "", "storage quota, such as 2GiB")
	}
	remove := call("delete PROJECT", "Delete a project and all its data", func(s *session, args []string) error {
		path, p, err := s.find(projectsPath, "project", args[0])
		if err != nil {
			return err
		}
		if err := s.confirm("Delete project %q (%s) and all its data", cell(p, "name"), cell(p, "id")); err != nil {
			return err
		}
		return s.showResponse(http.MethodDelete, path, nil)
	}, "dms project delete shop")
	destructive(remove)
	return family("project", "Manage projects (operator role)", list, create, update, remove)
}

type projectOptions struct {
	id, name, stored string
	queues, groups   int
}

func (o *projectOptions) request(s *session) (object, error) {
	body, limits := object{}, object{}
	if s.changed("id") {
		body["id"] = o.id
	}
	if s.changed("name") {
		body["name"] = o.name
	}
	if s.changed("queues") {
		limits["queues"] = o.queues
	}
	if s.changed("groups-per-queue") {
		limits["groups_per_queue"] = o.groups
	}
	if s.changed("stored") {
		size, err := config.ParseBytes(o.stored)
		if err != nil {
			return nil, usage("--stored: " + err.Error())
		}
		limits["stored_bytes"] = size
	}
	if len(limits) > 0 {
		body["limits"] = limits
	}
	return body, nil
}
