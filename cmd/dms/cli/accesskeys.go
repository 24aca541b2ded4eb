package cli

import (
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"time"

	"dms/deploy/keyring"
	"dms/facade/api"

	"github.com/spf13/cobra"
)

func newKey() *cobra.Command {
	list := call("list", "List the project's access keys", func(s *session, _ []string) error {
		return s.showList("/access-keys", "access_keys", "id", "roles", "description", "last_used_at", "expires_at")
	}, "dms key list")
	show := call("show KEY", "Show an access key and its permissions", func(s *session, args []string) error {
		return s.showResponse(http.MethodGet, keyPath(args[0]), nil)
	}, `dms key show "$KEY"`)
	var o keyOptions
	create := call("create", "Create an access key; the secret is shown once", func(s *session, _ []string) error {
		body, err := o.request(s)
		if err != nil {
			return err
		}
		return s.issueSecret("/access-keys", body)
	}, "dms key create --role producer --description shop --expires-in 90d", "dms key create --queue orders --permission observe,consume",
		"dms key create --queue orders --permission produce --basic-auth")
	o.flags(create, "producer", "consumer")
	var change keyOptions
	update := call("update KEY", "Update an access key", func(s *session, args []string) error {
		body, err := change.request(s)
		if err != nil {
			return err
		}
		if reflect.ValueOf(body).IsZero() {
			return errNoChange
		}
		return s.showResponse(http.MethodPatch, keyPath(args[0]), body)
	}, `dms key update "$KEY" --expires-in 24h`)
	change.flags(update)
	var overlap time.Duration
	rotate := call("rotate KEY", "Rotate an access key's secret", func(s *session, args []string) error {
		if args[0] == string(keyring.Sealing) || args[0] == string(keyring.Store) {
			return Usage(`"dms key" manages access keys; rotate a key of the cluster with "dms keys rotate"`)
		}
		return s.issueSecret(keyPath(args[0])+"/rotate", object{"overlap_seconds": overlap.Seconds()})
	}, `dms key rotate "$KEY" --overlap 1h`)
	rotate.Flags().DurationVar(&overlap, "overlap", 24*time.Hour, "how long the previous secret stays valid")
	remove := call("delete KEY", "Delete an access key and revoke its tokens, or revoke temporary credentials", func(s *session, args []string) error {
		return s.delete(keyPath(args[0]), newDeletion("access key %q", args[0]))
	}, `dms key delete "$KEY"`)
	Destructive(remove)
	cmd := Family("key", "Manage the access keys of clients", list, show, create, update, rotate, remove)
	cmd.Aliases = []string{"access-key"}
	cmd.Long = `Manage the access keys of clients. For the cluster's encryption keys, see "dms keys".`
	return cmd
}

func keyPath(id string) string { return "/access-keys/" + url.PathEscape(id) }

func (s *session) issueSecret(path string, body any) error {
	var key struct {
		ID     string `json:"id"`
		Secret string `json:"secret"`
	}
	if err := s.Call(s.cmd.Context(), http.MethodPost, path, body, &key); err != nil {
		return err
	}
	return s.Show(key, [][]string{{"ID", "SECRET"}, {key.ID, key.Secret}})
}

type keyOptions struct {
	description                string
	roles, queues, permissions []string
	lifetime                   time.Duration
	basicAuth                  bool
}

func (o *keyOptions) flags(cmd *cobra.Command, defaultRoles ...string) {
	f := cmd.Flags()
	f.StringVar(&o.description, "description", "", "description of the key")
	allowEmpty(cmd, "description")
	f.StringSliceVar(&o.roles, "role", defaultRoles, "viewer, producer, consumer, manager or operator; repeatable")
	f.StringSliceVar(&o.queues, "queue", nil, "restrict the key to this queue, or to a prefix such as 'payments*', instead of granting roles; repeatable")
	f.StringSliceVar(&o.permissions, "permission", nil, "with --queue: observe, produce, consume, inspect or manage; repeatable")
	f.DurationVar(&o.lifetime, "expires-in", 0, "time until the key expires; 0 is never, if the service allows that")
	f.BoolVar(&o.basicAuth, "basic-auth", false, "allow HTTP Basic authentication, for a key that can only send")
}

func (o *keyOptions) request(s *session) (body api.KeyChange, _ error) {
	body.Description, body.BasicAuth = ifChanged(s, "description", o.description), ifChanged(s, "basic-auth", o.basicAuth)
	switch {
	case s.changed("queue") && s.changed("role"):
		return body, Usage("--queue cannot be combined with --role")
	case s.changed("queue") || s.changed("permission"):
		if len(o.queues) == 0 || len(o.permissions) == 0 {
			return body, Usage("--queue and --permission must be set together")
		}
		for _, name := range o.queues {
			if !strings.Contains(name, "*") {
				q, err := s.queue(name)
				if err != nil {
					return body, err
				}
				name = q.ID
			}
			body.Queues = append(body.Queues, api.QueueGrant{Queue: &name, Permissions: o.permissions})
		}
	case o.basicAuth && len(o.roles) > 0 && !s.changed("role"): // the default roles can also receive
		body.Roles = []string{"producer"}
	case len(o.roles) > 0:
		body.Roles = o.roles
	}
	if body.Expires.Given = s.changed("expires-in"); o.lifetime != 0 {
		body.Expires = api.Set(time.Now().Add(o.lifetime).UTC().Format(time.RFC3339))
	}
	return body, nil
}
