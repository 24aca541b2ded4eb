package deploy

import (
	"errors"
	"fmt"
	"log/slog"

	"dms/deploy/config"
	"dms/deploy/keys"
)

// Check loads the configuration of a node, and reads the files that it names. The error tells all that keeps the node from
// starting, as far as these files say it.
func Check(path string) (Config, error) { return config.Check(path, checkFiles) }

func checkFiles(c Config) error {
	var errs []error
	found := func(setting string, err error) {
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", setting, err))
		}
	}
	_, err := keys.Load(c.KeysFolder)
	found("keys_folder", err)
	if c.API.TLSCertFile != "" {
		_, err := newListenerTLS(c.API, slog.New(slog.DiscardHandler))
		found("api.tls_cert_file", err)
	}
	for i, p := range c.IdentityProviders {
		at := fmt.Sprintf("identity_providers[%d]", i)
		if p.CAFile != "" {
			_, err := config.ReadAuthorities(p.CAFile)
			found(at+".ca_file", err)
		}
		if p.JWKSFile != "" {
			_, err := config.ReadJWKS(p.JWKSFile)
			found(at+".jwks_file", err)
		}
		if p.DiscoveryTokenFile != "" {
			_, err := config.ReadToken(p.DiscoveryTokenFile)
			found(at+".discovery_token_file", err)
		}
		if p.Console != nil && p.Console.ClientSecretFile != "" {
			_, err := config.ReadSecret(p.Console.ClientSecretFile)
			found(at+".console.client_secret_file", err)
		}
	}
	_, err = c.ReadAccessKeys()
	return errors.Join(append(errs, err)...)
}
