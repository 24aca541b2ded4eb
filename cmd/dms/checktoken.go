package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"dms/cmd/dms/cli"
	"dms/deploy/config"
	"dms/deploy/node"
	"dms/tenancy"
	"dms/tenancy/auth/oidc"

	"github.com/spf13/cobra"
)

func withTokenCheck(cmd *cobra.Command) *cobra.Command {
	checkNode := cmd.RunE
	file := cmd.Flags().String("token", "", "explain why the identity provider's token in this `file` (- for standard input) is accepted or rejected")
	cmd.Example += "\n" + cli.Example("dms check --config /etc/dms/dms.yaml --token token.jwt", "dms check --token .dms/token")
	cmd.Long = `Validate a configuration file and report all errors.

With --token, explain why a node with this configuration accepts or rejects a token.
For dms dev, omit --config and load its dev.env, which sets DMS_ISSUER.`
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed("token") {
			if cmd.Flags().Changed("output") {
				return cli.Usage("--output requires --token")
			}
			return checkNode(cmd, args)
		}
		return checkToken(cmd, cmd.Flag("config").Value.String(), *file)
	}
	return cli.UsesGlobal(cmd, "output")
}

// checkToken needs only the configuration and the provider's keys, so it also works on a machine that is not a node.
func checkToken(cmd *cobra.Command, path, file string) error {
	out, err := cli.NewPrinter(cmd)
	if err != nil {
		return err
	}
	c, err := tokenConfig(path)
	if err != nil {
		return err
	}
	token, err := readTokenArgument(cmd, file)
	if err != nil {
		return fmt.Errorf("--token: %w", err)
	}
	e, err := node.ExplainToken(cmd.Context(), c, token)
	if err != nil {
		return err
	}
	if err := out.Show(describeToken(c, e)); err != nil {
		return err
	}
	switch {
	case e.Bearer == nil:
		return nil
	case errors.Is(e.Bearer, tenancy.ErrUnavailable):
		i := slices.IndexFunc(e.Checks, func(c oidc.Check) bool { return !c.Passed })
		if i < 0 { // the keys became available between the checks
			return fmt.Errorf("the token cannot be verified: %w", e.Bearer)
		}
		return errors.New("the provider's signing keys are unavailable: " + e.Checks[i].Detail)
	case e.Exchange == nil:
		return errors.New("the token is rejected as a bearer token, but can be exchanged for a DMS token")
	}
	return errors.New("the token is rejected")
}

// tokenConfig loads a configuration file or, without one, describes the dms dev that the environment names.
func tokenConfig(path string) (config.Config, error) {
	if path != "" {
		return config.Load(path)
	}
	c, err := node.DevTokenConfig(os.Getenv("DMS_ISSUER"))
	if err != nil {
		return c, cli.Usage(`--config is required; for dms dev, run ". .dms/dev.env" instead`)
	}
	return c, nil
}

func readTokenArgument(cmd *cobra.Command, file string) (string, error) {
	if file != "-" {
		return config.ReadToken(file)
	}
	text, err := cli.ReadStdin(cmd)
	if err != nil {
		return "", err
	}
	return config.ParseToken([]byte(text))
}

func describeToken(c config.Config, e oidc.Explanation) (map[string]any, [][]string) {
	table := [][]string{{"Issuer:", cmp.Or(e.Issuer, "-")}, {"Provider:", cmp.Or(e.Provider, "-")}, {"Claims:", cmp.Or(strings.Join(e.Claims, ", "), "-")}}
	for _, check := range e.Checks {
		result := "FAILED  "
		if check.Passed {
			result = "ok      "
		}
		table = append(table, []string{"  " + check.Name, result + check.Detail})
	}
	id := e.Identity
	if id.Subject != "" {
		table = append(table, []string{"Subject:", id.Subject}, []string{"Name:", cmp.Or(id.Name, "-")})
	}
	projects := []map[string]any{}
	for _, project := range slices.Sorted(maps.Keys(id.Grants)) {
		grant, roles := id.Grants[project], []string{}
		for _, role := range grant.Roles {
			roles = append(roles, string(role))
		}
		projects = append(projects, map[string]any{"id": project, "name": grant.Name, "roles": roles})
		table = append(table, []string{"Project:", cli.ProjectLabel(string(project), grant.Name) + ": " + cmp.Or(strings.Join(roles, ", "), "no roles")})
	}
	notes := tokenNotes(c, id)
	for _, note := range notes {
		table = append(table, []string{"Note:", note})
	}
	if e.Bearer == nil {
		table = append(table, []string{"Result:", "accepted"})
	}
	return map[string]any{
		"issuer": e.Issuer, "provider": e.Provider, "claims": append([]string{}, e.Claims...), "checks": e.Checks, "subject": id.Subject,
		"name": id.Name, "projects": projects, "notes": notes, "accepted": e.Bearer == nil, "exchangeable": e.Exchange == nil,
	}, table
}

// tokenNotes lists why a node could reject requests with a valid token.
func tokenNotes(c config.Config, id tenancy.Identity) []string {
	notes := []string{}
	switch {
	case id.Subject == "":
	case len(id.Grants) == 0:
		notes = append(notes, "the token grants no project; check claims.projects and the scopes that the client requests")
	case !c.Tenants.AutoProvision:
		notes = append(notes, `tenants.auto_provision is off, so each project must already exist; see "dms project create"`)
	}
	for _, project := range slices.Sorted(maps.Keys(id.Grants)) {
		if c.Tenants.BoundOnly[project] && !id.Bound() {
			notes = append(notes, fmt.Sprintf("project %s is in tenants.bound_only, and the token is not bound to a certificate", project))
		}
	}
	return notes
}
