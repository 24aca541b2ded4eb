package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"dms/facade/client"
	"dms/tenancy/base/textfile"

	"github.com/spf13/cobra"
)

const (
	requestTimeout = 90 * time.Second // exceeds the longest poll
	tokenRenewal   = time.Hour        // lets endless commands outlive a token
)

// NoRedirect keeps a client from sending a token or secret to the destination of a redirect.
func NoRedirect(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

func (p profile) httpClient() (*http.Client, error) {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConnsPerHost = transport.MaxIdleConns // for commands that send concurrently
	c := &http.Client{Timeout: requestTimeout, CheckRedirect: NoRedirect, Transport: transport}
	if p.CA == "" {
		return c, nil
	}
	pem, err := textfile.ReadPEMFile(p.CA)
	if err != nil {
		return nil, fmt.Errorf("CA file %s must be readable and in PEM format: %w", p.CA, err)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("CA file %s contains no PEM certificate", p.CA)
	}
	transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	return c, nil
}

// tokenSource returns a function that provides the token for a request, and renews it on demand.
func (p profile) tokenSource(c *http.Client) func(context.Context) (string, error) {
	var source func(context.Context) (string, error)
	switch {
	case p.AccessKey != "":
		source = p.accessKeySource(c)
	case p.OIDC != nil:
		source = p.refreshingSource(c)
	case p.token == "" && p.TokenFile != "":
		source = tokenFileSource(p.TokenFile)
	default:
		return client.Fixed(p.token)
	}
	var mu sync.Mutex
	return func(ctx context.Context) (string, error) {
		mu.Lock()
		defer mu.Unlock()
		return source(ctx)
	}
}

func (p profile) accessKeySource(c *http.Client) func(context.Context) (string, error) {
	var current issuedToken
	var issued time.Time
	return func(ctx context.Context) (_ string, err error) {
		if time.Since(issued) > tokenRenewal {
			if current, err = p.signIn(ctx, c); err == nil {
				issued = time.Now()
			}
		}
		return current.value, err
	}
}

type issuedToken struct {
	value   string
	Project struct{ ID, Name string }
}

func (p profile) signIn(ctx context.Context, c *http.Client) (issuedToken, error) {
	var result struct{ Token issuedToken }
	header, err := p.callService(ctx, c, "/v3/auth/tokens", object{"auth": object{"identity": object{
		"methods": []string{"application_credential"}, "application_credential": object{"id": p.AccessKey, "secret": p.Secret},
	}}}, &result)
	if hasStatus(err, http.StatusUnauthorized) { // checked only now, because a valid secret can look like a mistake
		if cause := textfile.CheckValue(p.AccessKey); cause != nil {
			err = fmt.Errorf("the ID: %w", cause)
		} else if cause := textfile.CheckValue(p.Secret); cause != nil {
			err = fmt.Errorf("the secret: %w", cause)
		}
	}
	if err != nil {
		return issuedToken{}, fmt.Errorf("sign-in with access key %q failed: %w", p.AccessKey, err)
	}
	result.Token.value = header.Get("X-Subject-Token")
	return result.Token, nil
}

// loginWithAccessKey signs in, and resolves the profile's project to the ID of the key's project.
func (p *profile) loginWithAccessKey(cmd *cobra.Command, c *http.Client) (err error) {
	if p.Secret, err = readSecret(cmd); err != nil {
		return fmt.Errorf("read the secret: %w", err)
	}
	p.Project, err = p.projectOfKey(cmd.Context(), c)
	return err
}

// projectOfKey returns the ID of the access key's project. It fails if the profile names another project.
func (p profile) projectOfKey(ctx context.Context, c *http.Client) (string, error) {
	token, err := p.signIn(ctx, c)
	if err != nil {
		return "", err
	}
	own := token.Project
	if p.Project != "" && p.Project != own.ID && p.Project != own.Name {
		return "", fmt.Errorf("access key %q belongs to project %q (%s), not %q", p.AccessKey, own.Name, own.ID, p.Project)
	}
	return own.ID, nil
}

// selectProject resolves the profile's project to one of a token's projects. Without one, it selects the first.
func (p *profile) selectProject(cmd *cobra.Command, all []namedProject) error {
	found := slices.DeleteFunc(slices.Clone(all), func(one namedProject) bool { return p.Project != "" && p.Project != one.Name })
	if i := slices.IndexFunc(all, func(one namedProject) bool { return one.ID == p.Project }); i >= 0 {
		found = all[i : i+1]
	}
	switch {
	case len(found) == 0:
		return fmt.Errorf("the token does not grant project %q; it grants %v", p.Project, all)
	case len(found) > 1 && p.Project != "":
		return fmt.Errorf("several projects are named %q; set --project to one of the IDs %v", p.Project, found)
	case len(found) > 1:
		cmd.PrintErrln(Plain(fmt.Sprintf("selected project %v; use --project to select one of %v", found[0], found[1:])))
	}
	p.Project = found[0].ID
	return nil
}

func (p *profile) login(cmd *cobra.Command, provider string) (err error) {
	if p.CA = caFile(cmd, cmp.Or(os.Getenv("DMS_CA_FILE"), p.CA)); p.CA != "" {
		if p.CA, err = filepath.Abs(p.CA); err != nil {
			return err
		}
	}
	c, err := p.httpClient()
	switch {
	case err != nil:
		return err
	case p.AccessKey != "":
		return p.loginWithAccessKey(cmd, c)
	case p.TokenFile != "":
		return p.loginWithTokenFile(cmd, c)
	}
	return p.loginWithDeviceFlow(cmd, c, provider)
}

func newLogin() *cobra.Command {
	var p profile
	var provider string
	cmd := Command("login [PROFILE]", "Sign in and save a connection profile", func(cmd *cobra.Command, args []string) error {
		name := cmd.Flag("profile").Value.String()
		if len(args) > 0 {
			if args[0] == "" || name != "" && name != args[0] {
				return Usage("give one profile name, as PROFILE or with --profile")
			}
			name = args[0]
		}
		name = cmp.Or(name, "default")
		env := fromEnvironment()
		if p.Supersedes = env.credentialDigest(); env.Endpoint == "" {
			p.Project = cmp.Or(p.Project, env.Project)
		}
		all, err := readProfiles()
		if err != nil {
			return err
		}
		if saved := all.All[name]; saved.OIDC != nil && p.Endpoint == "" && p.AccessKey == "" && p.TokenFile == "" {
			p.Endpoint, p.CA, p.Project = saved.Endpoint, saved.CA, cmp.Or(p.Project, saved.Project)
			provider = cmp.Or(provider, saved.OIDC.Provider)
		}
		switch {
		case p.Endpoint == "":
			return Usage("--endpoint is required")
		case !strings.Contains(p.Endpoint, "://"):
			return Usage("--endpoint must start with https:// or http://")
		case p.AccessKey != "" && p.TokenFile != "", provider != "" && p.AccessKey+p.TokenFile != "":
			return Usage("use only one of --provider, --token-file and --access-key")
		}
		if err := p.login(cmd, provider); err != nil {
			return err
		}
		if err := p.revokeReplaced(cmd, name); err != nil {
			return err
		}
		return useProfile(cmd, name, func(all *profiles) error {
			all.All[name] = p
			return nil
		})
	}, "dms login --endpoint https://dms.example.com",
		"dms login --endpoint https://dms.example.com --token-file /var/run/secrets/dms/token",
		"dms login --endpoint http://127.0.0.1:8080 --access-key FIRSTKEY < firstkey",
		"dms login production --endpoint https://dms.example.com --access-key FIRSTKEY --ca ca.pem")
	cmd.Long = `Verify a credential and save it, with the endpoint and the path of --ca, as the current
profile. Its name is PROFILE or --profile, or else "default". Profiles are stored in
~/.config/dms/profiles.yaml, which only you can read.

By default, you sign in at the service's identity provider: open the page that is shown,
in a browser on any device. Later commands refresh the token. To sign in again with an
existing profile, omit --endpoint.

With --token-file, only the path is saved, and the file is read for every request.
With --access-key, the secret is read from standard input and is not echoed.`
	cmd.Flags().StringVar(&p.Endpoint, "endpoint", "", "base URL of the service")
	cmd.Flags().StringVar(&p.Project, "project", "", "project ID or name; defaults to DMS_PROJECT_ID, or the credential's first project")
	cmd.Flags().StringVar(&provider, "provider", "", "ID of the identity provider, if the service has several")
	cmd.Flags().StringVar(&p.TokenFile, "token-file", "", "`file` with an access token, such as a Kubernetes service account token")
	cmd.Flags().StringVar(&p.AccessKey, "access-key", "", "access key ID")
	return UsesGlobal(cmd, "profile", "ca")
}
