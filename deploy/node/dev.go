package node

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"dms/deploy/config"
	"dms/deploy/devidp"
	"dms/deploy/keyring"
	"dms/deploy/node/servers"
	"dms/facade"
	"dms/facade/console"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/files"
	"dms/tenancy/registry"
)

// DevOptions configures dms dev. Listen, Admin and Data default to 127.0.0.1:8080, 127.0.0.1:9090 and ./.dms.
type DevOptions struct {
	Listen string
	Admin  string
	Data   string
	// DiskLimit is the storage limit of each of the three embedded servers. 0 means a third of 65% of the disk.
	DiskLimit config.Bytes
	// AnyCredentials gives SQS clients access to the "demo" project with any credentials, or none.
	AnyCredentials bool
	// Account is the 12-digit AWS account number of the "demo" project. By default it is derived from the project ID.
	Account string
	// AllowRemote allows listening on all interfaces.
	AllowRemote bool
	// Definitions, if set, is the text of a definitions file to apply to the "demo" project at startup.
	Definitions *string
	// SampleEvery is the interval at which queue statistics are sampled. 0 means the default of monitoring.sample_every.
	SampleEvery time.Duration
}

// Dev is the development service: a whole cluster in one process, with an identity provider and two projects. Its
// passwords are well known, so it listens only on loopback unless AllowRemote is set.
type Dev struct {
	*Node
	dir      string
	provider *devidp.Provider
	rotating sync.Once // ensures that the periodic renewal of the token file starts only once
}

// devFeatures holds the behaviour that only dms dev has. The zero value enables none of it.
type devFeatures struct {
	idp                 http.Handler                 // the development identity provider
	anyCaller           *tenancy.Identity            // identity of SQS clients under --any-credentials
	accountNumbers      map[tenancy.ProjectID]string // AWS account numbers that replace those derived from project IDs
	simulatesEncryption bool                         // if true, queues may request encryption that the node lacks

	// preload runs before the API serves requests.
	preload func(context.Context, *registry.Registry, *facade.API) error
}

// Fixed settings of the development service.
const (
	// sqsRegion is fictitious, because with a real region AWS CLI v1 would contact Amazon instead of AWS_ENDPOINT_URL.
	sqsRegion   = "local-1"
	devProvider = "dev" // ID of the development identity provider, as sent in the X-Idp-Id header
	devUser     = "demo"
	devPassword = "demo"
	devTokenTTL = 24 * time.Hour
)

// devProjects returns the demo project, and a second project that demonstrates tenant isolation.
func devProjects() [2]tenancy.Project {
	return [2]tenancy.Project{
		{ID: "d3500000000000000000000000000001", Name: "demo"},
		{ID: "d3500000000000000000000000000002", Name: "other"},
	}
}

// devUsers returns a manager of both projects, an operator, and a viewer of the first. Each password equals the user name.
func devUsers() []devidp.User {
	in := func(projects []tenancy.Project, roles ...tenancy.Role) (all []devidp.Membership) {
		for _, p := range projects {
			all = append(all, devidp.Membership{Project: p.ID, Name: p.Name, Roles: roles})
		}
		return all
	}
	p := devProjects()
	return []devidp.User{
		{Name: devUser, Password: devPassword, FullName: "Demo", Projects: in(p[:], tenancy.Manager)},
		{Name: "operator", Password: "operator", FullName: "Demo Operator", Projects: in(p[:], tenancy.Manager, tenancy.Operator)},
		{Name: "viewer", Password: "viewer", FullName: "Demo Viewer", Projects: in(p[:1], tenancy.Viewer)},
	}
}

// NewDev creates the development service. It generates the cluster keys on first use.
func NewDev(ctx context.Context, o DevOptions, log *slog.Logger) (*Dev, error) {
	c, dir, err := o.config()
	if err != nil {
		return nil, err
	}
	unlock, err := lockDir(dir)
	if err != nil {
		return nil, err
	}
	set, err := keyring.LoadOrInit(c.KeysDir)
	if err != nil {
		return nil, errors.Join(err, unlock(ctx))
	}
	n, err := newNode(ctx, c, set, log, variant{apiNodes: 1, newStorage: servers.StartDev, unlock: unlock, localURL: true})
	if err != nil {
		return nil, err
	}
	d := &Dev{Node: n, dir: dir}
	n.dev = devFeatures{
		accountNumbers:      map[tenancy.ProjectID]string{devProjects()[0].ID: o.Account},
		simulatesEncryption: true,
		preload:             o.applyDefinitions,
	}
	if o.AllowRemote {
		log.WarnContext(ctx, "remote connections are allowed (--allow-remote); anyone who can connect has full access through the well-known passwords")
	}
	if err := d.addCredentials(log); err != nil {
		return nil, errors.Join(err, n.Stop(context.WithoutCancel(ctx)))
	}
	if o.AnyCredentials {
		demo := d.logins.accessKeys[0].Identity()
		d.dev.anyCaller = &demo
		log.WarnContext(ctx, "SQS credentials are not verified (--any-credentials); any local process can read and delete queues")
	}
	return d, nil
}

func (o DevOptions) config() (config.Config, string, error) {
	if o.Account != "" && (len(o.Account) != 12 || strings.Trim(o.Account, "0123456789") != "") {
		return config.Config{}, "", fmt.Errorf("--account must have 12 digits, such as 000000000000, not %q", o.Account)
	}
	c := config.Default()
	c.Node = "dev"
	c.Monitoring.SampleEvery = cmp.Or(o.SampleEvery, c.Monitoring.SampleEvery)
	c.Tenants.AutoProvision = true
	c.Disk.Limit = o.DiskLimit
	// Use small reserves of free disk space, because a developer's disk may be nearly full.
	c.Disk.KeepFree, c.Disk.Reserve = 256<<20, 16<<20
	// All clients share one address, and would be throttled for each other's errors.
	c.Limits.FailuresPerSecond = 0
	if !o.AllowRemote { // remote clients must not reach this machine's local services through HTTP targets or alarms
		c.Targets.Allow, c.Targets.ShowResponses = []string{"http://127.0.0.0/8", "http://::1"}, true
		c.Monitoring.WebhookAllow = c.Targets.Allow
	}
	c.Stop.Drain = 0 // no load balancer needs time to notice the shutdown
	c.API.Listen, c.Admin.Listen = cmp.Or(o.Listen, c.API.Listen), cmp.Or(o.Admin, c.Admin.Listen)
	dir, err := filepath.Abs(cmp.Or(o.Data, ".dms"))
	if err != nil {
		return config.Config{}, "", fmt.Errorf("data directory: %w", err)
	}
	c.DataDir, c.KeysDir = filepath.Join(dir, "data"), filepath.Join(dir, "keys")
	for _, address := range []string{c.API.Listen, c.Admin.Listen} {
		if err := config.CheckAddress(address, true); err != nil {
			return config.Config{}, "", err
		}
		if !config.IsLoopback(address) && (!o.AllowRemote || !isWildcard(address)) {
			return config.Config{}, "", fmt.Errorf("%s is not a loopback address: dms dev uses well-known passwords and listens on 127.0.0.1 only, or on 0.0.0.0 with --allow-remote", address)
		}
	}
	return c, dir, nil
}

// addCredentials needs the listener's address. The secrets derive from the cluster keys, so they survive restarts.
func (d *Dev) addCredentials(log *slog.Logger) error {
	projects := devProjects()
	for i, p := range projects {
		id := fmt.Sprintf("DMSDEMOKEY%d", i+1)
		secret := d.keys.Sealing("development access key " + id)
		d.logins.accessKeys = append(d.logins.accessKeys, accesskey.Key{
			ID: id, Secret: accesskey.Secret(hex.EncodeToString(secret[0].Secret[:])),
			Project: p.ID, ProjectName: p.Name, Roles: []tenancy.Role{tenancy.Manager},
		})
	}
	provider, err := devidp.New(devidp.Options{
		Development: true, Issuer: d.URL() + devidp.Path, Dir: d.dir, Log: log,
		Redirects: []string{d.URL() + console.Path + "callback"}, LogoutRedirects: []string{d.URL() + console.Path},
		Users: devUsers(), Hint: "Try demo, operator or viewer. The password is the name.",
	})
	if err != nil {
		return fmt.Errorf("development identity provider: %w", err)
	}
	d.provider, d.dev.idp = provider, provider
	d.logins.providers = devProviders(provider.Issuer())
	return nil
}

func devProviders(issuer string) []config.IdentityProvider {
	return []config.IdentityProvider{{
		ID: devProvider, Issuer: issuer, Audience: []string{devidp.Audience}, RequireAccessType: true,
		Console: &config.ConsoleClient{Name: "Development", ClientID: devidp.ConsoleClient},
		CLI:     &config.CLIClient{ClientID: devidp.CLIClient},
	}}
}

// DevTokenConfig returns the configuration with which ExplainToken verifies tokens as "dms dev" does.
func DevTokenConfig(issuer string) (config.Config, error) {
	if !strings.HasSuffix(issuer, devidp.Path) {
		return config.Config{}, fmt.Errorf("%q is not the issuer of dms dev", issuer)
	}
	c, _, err := DevOptions{}.config()
	c.IdentityProviders = devProviders(issuer)
	return c, err
}

// WriteEnv writes dev.env, a shell script that exports the endpoints and credentials. Its tokens expire after 24 hours.
func (d *Dev) WriteEnv() error {
	p := devProjects()
	idToken, err := d.provider.MintID(devUser, "", devTokenTTL)
	if err != nil {
		return err
	}
	idTokenFile := filepath.Join(d.dir, "id-token")
	if err := files.Replace(idTokenFile, []byte(idToken+"\n")); err != nil {
		return fmt.Errorf("write ID token: %w", err)
	}
	if err := d.writeTokenFile(); err != nil {
		return err
	}
	d.rotating.Do(func() { d.background.Go(d.rotateTokenFile) })
	var tokens [2]string
	for i := range p {
		if tokens[i], err = d.provider.MintAccess(devUser, p[i].ID, devTokenTTL); err != nil {
			return err
		}
	}
	vars := [][2]string{
		{"DMS_ENDPOINT", d.URL()},
		{"DMS_ADMIN", d.AdminURL()},
		{"DMS_IDP_ID", devProvider},
		{"DMS_ISSUER", d.provider.Issuer()},
		{"DMS_PROJECT_ID", string(p[0].ID)},
		{"DMS_PROJECT_NAME", p[0].Name},
		{"DMS_ACCESS_KEY", d.logins.accessKeys[0].ID},
		{"DMS_SECRET_KEY", string(d.logins.accessKeys[0].Secret)},
		{"DMS_TOKEN", tokens[0]},
		{"DMS_TOKEN_FILE", d.tokenFile()},
		{"DMS_ID_TOKEN_FILE", idTokenFile},
		{"DMS_USERNAME", devUser},
		{"DMS_PASSWORD", devPassword},
		{"DMS_PROJECT2_ID", string(p[1].ID)},
		{"DMS_PROJECT2_NAME", p[1].Name},
		{"DMS_ACCESS_KEY2", d.logins.accessKeys[1].ID},
		{"DMS_SECRET_KEY2", string(d.logins.accessKeys[1].Secret)},
		{"DMS_TOKEN2", tokens[1]},
		// Variables for AWS SDKs and the AWS CLI.
		{"AWS_ENDPOINT_URL", d.URL()},
		{"AWS_ENDPOINT_URL_STS", d.URL()}, // without this variable, the AWS SDK for Go sends a web identity token to Amazon
		{"AWS_ACCESS_KEY_ID", d.logins.accessKeys[0].ID},
		{"AWS_SECRET_ACCESS_KEY", string(d.logins.accessKeys[0].Secret)},
		{"AWS_REGION", sqsRegion},
		{"AWS_DEFAULT_REGION", sqsRegion},
	}
	if err := files.Replace(filepath.Join(d.dir, "dev.env"), envFile(vars)); err != nil {
		return fmt.Errorf("write dev.env: %w", err)
	}
	return nil
}

// envFile formats variables as a shell script, one assignment per line, so that simple parsers can read it too.
func envFile(vars [][2]string) []byte {
	var b strings.Builder
	b.WriteString("# Credentials for the running dms dev. Rewritten at each start; tokens expire after 24 hours.\n")
	names := make([]string, len(vars))
	for i, v := range vars {
		names[i] = v[0]
		fmt.Fprintf(&b, "%s=%s\n", v[0], quoteShell(v[1]))
	}
	b.WriteString("export " + strings.Join(names, " ") + "\n")
	return []byte(b.String())
}

func quoteShell(s string) string {
	if s != "" && strings.Trim(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:+=,@%") == "" {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
