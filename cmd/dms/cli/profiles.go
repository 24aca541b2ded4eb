package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dms/deploy/config"
	"dms/tenancy/base/files"

	"github.com/gofrs/flock"
	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"
)

// profile is a project of a service, and one credential for it.
type profile struct {
	Endpoint   string     `yaml:"endpoint"`
	Project    string     `yaml:"project"`
	AccessKey  string     `yaml:"access_key"`
	Secret     string     `yaml:"secret"`
	CA         string     `yaml:"ca_file,omitempty"`
	TokenFile  string     `yaml:"token_file,omitempty"`
	OIDC       *oidcLogin `yaml:"oidc,omitempty"`
	Supersedes string     `yaml:"supersedes,omitempty"` // the credentialDigest of the environment at the sign-in
	token      string     // of the environment
	name       string     // under which it is saved
}

type profiles struct {
	Current string             `yaml:"current"`
	All     map[string]profile `yaml:"profiles"`
}

func profilesFile() (string, error) {
	dir, err := os.UserConfigDir()
	return filepath.Join(dir, "dms", "profiles.yaml"), err
}

func readProfiles() (p profiles, err error) {
	path, err := profilesFile()
	if err != nil {
		return p, err
	}
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err == nil {
		err = config.Decode(text, &p)
	}
	if err != nil {
		return p, fmt.Errorf("read %s: %w", path, err)
	}
	return p, nil
}

func unknownProfile(name string) error {
	return fmt.Errorf(`profile %q not found; create it with "dms login"`, name)
}

func caFile(cmd *cobra.Command, fallback string) string {
	return cmp.Or(cmd.Flag("ca").Value.String(), fallback)
}

// updateProfiles reads, changes and saves the profiles under a lock that excludes other processes.
func updateProfiles(ctx context.Context, change func(*profiles) error) error {
	path, err := profilesFile()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	lock := flock.New(path+".lock", flock.SetFlag(os.O_RDWR|os.O_CREATE))
	if _, err := lock.TryLockContext(ctx, 20*time.Millisecond); err != nil {
		return fmt.Errorf("lock %s: %w", lock.Path(), cmp.Or(context.Cause(ctx), err))
	}
	defer lock.Close() //nolint:errcheck // nothing is written to it
	all, err := readProfiles()
	if err != nil {
		return err
	}
	if all.All == nil {
		all.All = make(map[string]profile)
	}
	if err := change(&all); err != nil {
		return err
	}
	text, err := yaml.Marshal(all)
	if err != nil {
		return err
	}
	return files.Replace(path, text)
}

// useProfile changes the profiles, makes one the current profile, and reports whether commands will use it.
func useProfile(cmd *cobra.Command, name string, change func(*profiles) error) error {
	var current profile
	if err := updateProfiles(cmd.Context(), func(all *profiles) error {
		err := change(all)
		all.Current, current = name, all.All[name]
		return err
	}); err != nil {
		return err
	}
	if fromEnvironment().Endpoint != "" {
		cmd.PrintErrf("warning: profile %[1]q is saved, but DMS_ENDPOINT overrides it; unset DMS_ENDPOINT or pass --profile %[1]q\n", name)
		return nil
	}
	if current.yieldsTo(fromEnvironment()) {
		cmd.PrintErrf("warning: DMS_ACCESS_KEY, DMS_TOKEN or DMS_TOKEN_FILE overrides the credential of profile %[1]q; unset them or pass --profile %[1]q\n", name)
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "the current profile is now %q\n", name)
	return err
}

func (p profiles) check(name string) error {
	if _, ok := p.All[name]; !ok {
		return unknownProfile(name)
	}
	return nil
}

func deleteProfile(cmd *cobra.Command, args []string) error {
	name := args[0]
	var deleted profile
	if err := updateProfiles(cmd.Context(), func(all *profiles) error {
		if err := all.check(name); err != nil {
			return err
		}
		deleted = all.All[name]
		delete(all.All, name)
		if all.Current == name {
			all.Current = ""
		}
		return nil
	}); err != nil {
		return err
	}
	if err := deleted.revoke(cmd.Context()); err != nil {
		cmd.PrintErrln(Plain(fmt.Sprintf("warning: the profile is deleted, but its refresh token was not revoked: %v", err)))
	}
	return nil
}

func newProfile() *cobra.Command {
	list := Command("list", "List profiles, without their secrets", listProfiles, "dms profile list")
	use := Command("use PROFILE", "Set the current profile", func(cmd *cobra.Command, args []string) error {
		return useProfile(cmd, args[0], func(all *profiles) error { return all.check(args[0]) })
	}, "dms profile use production")
	remove := Command("delete PROFILE", "Delete a profile and revoke its refresh token; an access key stays valid", deleteProfile, "dms profile delete production")
	return Family("profile", "Manage connection profiles", UsesGlobal(list, "output"), use, remove)
}

func listProfiles(cmd *cobra.Command, _ []string) error {
	out, err := NewPrinter(cmd)
	if err != nil {
		return err
	}
	all, err := readProfiles()
	if err != nil {
		return err
	}
	list, table := []object{}, [][]string{{"NAME", "ACTIVE", "ENDPOINT", "PROJECT", "ACCESS KEY", "PROVIDER", "TOKEN FILE"}}
	add := func(name string, p profile, active bool) {
		provider := cmp.Or(p.OIDC, &oidcLogin{}).Provider
		list = append(list, object{
			"name": name, "active": active, "endpoint": p.Endpoint, "project": p.Project, "access_key": p.AccessKey,
			"provider": provider, "token_file": p.TokenFile,
		})
		table = append(table, []string{name, fmt.Sprint(active), p.Endpoint, p.Project, p.AccessKey, provider, p.TokenFile})
	}
	env := fromEnvironment()
	if env.Endpoint != "" {
		add("(environment)", env, true)
	}
	for _, name := range slices.Sorted(maps.Keys(all.All)) {
		add(name, all.All[name], env.Endpoint == "" && name == all.Current)
	}
	return out.Show(list, table)
}
