package cli

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"

	"dms/deploy/config"
	"dms/tenancy"
	"dms/tenancy/base/textfile"

	"github.com/spf13/cobra"
)

// fromEnvironment is what dms dev writes into dev.env.
func fromEnvironment() profile {
	return profile{
		Endpoint: os.Getenv("DMS_ENDPOINT"), Project: os.Getenv("DMS_PROJECT_ID"), CA: os.Getenv("DMS_CA_FILE"),
		AccessKey: os.Getenv("DMS_ACCESS_KEY"), Secret: os.Getenv("DMS_SECRET_KEY"), token: os.Getenv("DMS_TOKEN"),
		TokenFile: os.Getenv("DMS_TOKEN_FILE"),
	}
}

func (p profile) hasCredential() bool { return p.AccessKey+p.token+p.TokenFile != "" || p.OIDC != nil }

// credentialDigest identifies the credential of the environment without revealing it. It is "" if there is none.
func (p profile) credentialDigest() string {
	if !p.hasCredential() {
		return ""
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(cmp.Or(p.AccessKey, p.token, p.TokenFile))))
}

// yieldsTo reports whether the credential of the environment overrides that of a profile. The later choice wins, so that a
// sign-in has its effect in a shell that has loaded dev.env.
func (p profile) yieldsTo(env profile) bool {
	return env.hasCredential() && env.credentialDigest() != p.Supersedes
}

// choose returns the connection of a command, and the name or ID of the project that a flag or the environment selects, if any.
func choose(cmd *cobra.Command) (p profile, project string, err error) {
	name, env := cmd.Flag("profile").Value.String(), fromEnvironment()
	project = cmd.Flag("project").Value.String()
	if name == "" && env.Endpoint != "" {
		p, p.Project = env, ""
	} else if p, err = savedProfile(name); err != nil {
		return p, "", err
	}
	switch {
	case name != "" && env.Endpoint != "": // the variables describe another connection
		if project == "" && env.Project != "" && env.Project != p.Project {
			cmd.PrintErrf("using project %s of profile %q: DMS_PROJECT_ID belongs to DMS_ENDPOINT; pass --project to select another\n", p.Project, name)
		}
		env = profile{}
	case name == "" && env.Endpoint == "" && p.yieldsTo(env):
		p.AccessKey, p.Secret, p.token, p.TokenFile, p.OIDC, p.name = env.AccessKey, env.Secret, env.token, env.TokenFile, nil, ""
		if p.AccessKey != "" {
			p.Project = "" // the key determines it
		}
	}
	p.CA = caFile(cmd, cmp.Or(env.CA, p.CA))
	return p, cmp.Or(project, env.Project), p.checkCredential()
}

// savedProfile returns the profile with a name, or else the current one.
func savedProfile(name string) (profile, error) {
	all, err := readProfiles()
	if err != nil {
		return profile{}, err
	}
	name = cmp.Or(name, all.Current)
	p, ok := all.All[name]
	switch {
	case ok:
		p.name = name
		return p, nil
	case name != "":
		return p, unknownProfile(name)
	}
	return p, errors.New(`no service configured: run "dms login", or load the dev.env file of "dms dev"`)
}

// checkCredential names a mistake that the service could only report as a failed sign-in.
func (p profile) checkCredential() error {
	switch {
	case p.AccessKey != "" && p.Secret == "" && p.name != "":
		return fmt.Errorf(`profile %q has an access_key, but no secret; run "dms login" again`, p.name)
	case p.AccessKey != "" && p.Secret == "":
		return errors.New("DMS_ACCESS_KEY is set, but DMS_SECRET_KEY is not")
	case p.AccessKey == "":
		if err := textfile.CheckValue(p.token); err != nil {
			return fmt.Errorf("DMS_TOKEN: %w", err)
		}
	}
	return nil
}

// resolveProject returns the ID of the project with a name or ID. Without one, it is that of the profile, or the credential's only one.
func (s *session) resolveProject(c *http.Client, wanted string) (string, error) {
	p := s.profile
	_, notID := tenancy.ParseProjectID(wanted)
	switch {
	case p.Project != "" && (wanted == "" || wanted == p.Project):
		return p.Project, nil
	case !p.hasCredential(), notID == nil && p.name == "":
		return wanted, nil // the service checks it
	case p.AccessKey != "":
		p.Project = wanted
		return p.projectOfKey(s.cmd.Context(), c)
	}
	token, err := s.token(s.cmd.Context())
	if err != nil {
		return "", err
	}
	projects, err := p.projectsOf(s.cmd.Context(), c, token)
	if err != nil {
		return "", err
	}
	if wanted == "" && len(projects) > 1 {
		return "", fmt.Errorf("the token grants several projects; set DMS_PROJECT_ID or --project to one of %v", projects)
	}
	p.Project = wanted
	err = p.selectProject(s.cmd, projects)
	if p.OIDC != nil && p.OIDC.Exchange && p.Project != s.profile.Project { // the saved token is valid for one project
		return "", fmt.Errorf(`the sign-in of profile %q is only for project %s; run "dms login %[1]s --project %[3]s"`, p.name, s.profile.Project, wanted)
	}
	return p.Project, err
}

// tokenFileSource rereads the file for every request, as its owner rotates it. A missing or empty file yields the previous token.
func tokenFileSource(path string) func(context.Context) (string, error) {
	var previous string
	return func(context.Context) (string, error) {
		token, err := config.ReadToken(path)
		if err == nil {
			previous = token
		} else if previous == "" {
			return "", fmt.Errorf("token file: %w", err)
		}
		return previous, nil
	}
}

// loginWithTokenFile verifies the token in the profile's file, and selects a project.
func (p *profile) loginWithTokenFile(cmd *cobra.Command, c *http.Client) (err error) {
	if p.TokenFile, err = filepath.Abs(p.TokenFile); err != nil {
		return err
	}
	token, err := tokenFileSource(p.TokenFile)(cmd.Context())
	if err != nil {
		return err
	}
	projects, err := p.projectsOf(cmd.Context(), c, token)
	if err != nil {
		return err
	}
	return p.selectProject(cmd, projects)
}
