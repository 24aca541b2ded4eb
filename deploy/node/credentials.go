package node

import (
	"context"

	"dms/deploy/auth"
	"dms/deploy/config"
	"dms/deploy/keyring"
	"dms/tenancy/auth/oidc"
	"dms/tenancy/auth/token"
)

func NewSealer(set *keyring.Set) (*token.Sealer, error) {
	return token.New(set.Sealing("token"), nil)
}

func openCredentials(s *sequence, env *environment, providers []config.IdentityProvider, t *tenants) (*auth.Credentials, error) {
	s.begin("identity providers")
	sealer, err := NewSealer(env.keys)
	if err != nil {
		return nil, err
	}
	credentials, err := auth.New(env.config, providers, sealer, t.keystore, t.registry, env.log)
	if err != nil {
		return nil, err
	}
	s.onClose(credentials.Providers.Close)
	return credentials, nil
}

// ExplainToken verifies a token as a node with this configuration would, and reports every check. It contacts only the provider.
func ExplainToken(ctx context.Context, c config.Config, token string) (oidc.Explanation, error) {
	set, err := auth.NewProviders(c.IdentityProviders, nil)
	if err != nil {
		return oidc.Explanation{}, err
	}
	defer set.Close()
	return set.Explain(ctx, token), nil
}
