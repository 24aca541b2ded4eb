package console

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"dms/tenancy/oidc"
)

// fetchUserInfo returns the response of the UserInfo endpoint (OpenID Connect Core 1.0, section 5.3). The verifier checks its
// contents. If a retry cannot help, the error wraps errRefused.
func (p *provider) fetchUserInfo(ctx context.Context, accessToken string) (string, error) {
	e, err := p.discover(ctx)
	if err != nil {
		return "", err
	}
	if err := oidc.CheckEndpoint(e.userInfo); err != nil {
		return "", fmt.Errorf("%w: userinfo_endpoint: %w", errRefused, err)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, e.userInfo, nil)
	if err != nil {
		return "", err
	}
	r.Header.Set("Authorization", "Bearer "+accessToken)
	r.Header.Set("Accept", "application/json")
	response, err := p.Client.Do(r)
	if err != nil {
		return "", fmt.Errorf("request UserInfo: %w", err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, oidc.MaxUserInfo+1))
	switch {
	case oidc.IsRejection(response.StatusCode):
		return "", fmt.Errorf("%w: the UserInfo endpoint returned status %d", errRefused, response.StatusCode)
	case response.StatusCode != http.StatusOK:
		return "", fmt.Errorf("the UserInfo endpoint returned status %d", response.StatusCode)
	case err != nil:
		return "", fmt.Errorf("read UserInfo: %w", err)
	case len(body) == 0:
		return "", fmt.Errorf("%w: the UserInfo response is empty", errRefused)
	}
	return string(body), nil
}
