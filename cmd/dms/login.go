package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dms/facade/client"

	"github.com/spf13/cobra"
)

const (
	requestTimeout = 90 * time.Second // exceeds the longest poll
	tokenRenewal   = time.Hour        // lets endless commands outlive a token
)

func (p profile) httpClient() (*http.Client, error) {
	c := &http.Client{Timeout: requestTimeout}
	if p.CA == "" {
		return c, nil
	}
	pem, err := readFile(p.CA, http.NoBody)
	if err != nil {
		return nil, fmt.Errorf("CA file %s must be readable and in PEM format: %w", p.CA, err)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM([]byte(pem)) {
		return nil, fmt.Errorf("CA file %s contains no PEM certificate", p.CA)
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	c.Transport = transport
	return c, nil
}

// tokenSource signs in on demand. The result is not safe for concurrent use.
func (p profile) tokenSource(c *http.Client) func(context.Context) (string, error) {
	if p.AccessKey == "" {
		return client.Fixed(p.token)
	}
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

// signIn exchanges the access key for a token.
func (p profile) signIn(ctx context.Context, c *http.Client) (issuedToken, error) {
	body, err := toJSON(object{"auth": object{"identity": object{
		"methods": []string{"application_credential"}, "application_credential": object{"id": p.AccessKey, "secret": p.Secret},
	}}})
	if err != nil {
		return issuedToken{}, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimSuffix(p.Endpoint, "/")+"/v3/auth/tokens", strings.NewReader(body))
	if err != nil {
		return issuedToken{}, err
	}
	r.Header.Set("Content-Type", "application/json")
	response, err := c.Do(r)
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		err = fmt.Errorf("%w; use --ca to trust a private CA", err)
	}
	if err != nil {
		return issuedToken{}, err
	}
	defer response.Body.Close() //nolint:errcheck // read only
	var result struct {
		Token issuedToken
		Error struct{ Message string }
	}
	result.Error.Message = http.StatusText(response.StatusCode) // a proxy may not respond with JSON
	err = json.NewDecoder(io.LimitReader(response.Body, maxInput)).Decode(&result)
	if response.StatusCode != http.StatusCreated {
		err = fmt.Errorf("%d: %s", response.StatusCode, result.Error.Message)
	}
	if err != nil {
		return issuedToken{}, fmt.Errorf("sign-in with access key %q failed: %w", p.AccessKey, err)
	}
	result.Token.value = response.Header.Get("X-Subject-Token")
	return result.Token, nil
}

// verify signs in, and resolves the profile's project to the ID of the key's project.
func (p *profile) verify(cmd *cobra.Command) (err error) {
	if p.CA = caFile(cmd, os.Getenv("DMS_CA_FILE")); p.CA != "" {
		if p.CA, err = filepath.Abs(p.CA); err != nil {
			return err
		}
	}
	c, err := p.httpClient()
	if err != nil {
		return err
	}
	if p.Secret, err = readSecret(cmd); err != nil {
		return fmt.Errorf("read the secret: %w", err)
	}
	token, err := p.signIn(cmd.Context(), c)
	if err != nil {
		return err
	}
	own := token.Project
	if p.Project != "" && p.Project != own.ID && p.Project != own.Name {
		return fmt.Errorf("access key %q belongs to project %q (%s), not %q", p.AccessKey, own.Name, own.ID, p.Project)
	}
	p.Project = own.ID
	return nil
}

func newLogin() *cobra.Command {
	var p profile
	cmd := command("login [PROFILE]", "Save an endpoint and access key as a connection profile", func(cmd *cobra.Command, args []string) error {
		if p.Endpoint == "" || p.AccessKey == "" {
			return usage("--endpoint and --access-key are required")
		}
		if !strings.Contains(p.Endpoint, "://") {
			return usage("--endpoint must start with https:// or http://")
		}
		if err := p.verify(cmd); err != nil {
			return err
		}
		all, err := readProfiles()
		if err != nil {
			return err
		}
		if all.All == nil {
			all.All = make(map[string]profile)
		}
		name := "default"
		if len(args) > 0 {
			name = args[0]
		}
		all.All[name] = p
		return all.use(cmd, name)
	}, "dms login --endpoint http://127.0.0.1:8080 --access-key FIRSTKEY < firstkey",
		"dms login production --endpoint https://dms.example.com --access-key FIRSTKEY --ca ca.pem")
	cmd.Long = `Verify an access key and save it, with the endpoint and the path of --ca, as the
current profile. The secret is read from standard input and is not echoed. Profiles
are stored in ~/.config/dms/profiles.yaml, which only you can read.`
	cmd.Flags().StringVar(&p.Endpoint, "endpoint", "", "base URL of the service")
	cmd.Flags().StringVar(&p.Project, "project", "", "project ID or name; defaults to the key's project")
	cmd.Flags().StringVar(&p.AccessKey, "access-key", "", "access key ID")
	return cmd
}
