package oidc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"time"

	"dms/tenancy"
)

// MaxUserInfo is the largest UserInfo response, in bytes.
const MaxUserInfo = 16 << 10

// VerifyWithUserInfo is VerifyIDToken with further claims for the expressions. The caller must have received userInfo from the
// provider's UserInfo endpoint itself, because the response is not signed.
func (s *Set) VerifyWithUserInfo(ctx context.Context, provider, raw, userInfo string) (tenancy.Identity, time.Time, error) {
	v, ok := s.byID[provider]
	if !ok {
		return reject(fmt.Errorf("no identity provider %.64q", provider))
	}
	return v.recallOrVerify(ctx, presented{raw: raw, exchange: true, userInfo: userInfo})
}

// withUserInfo adds the claims of a UserInfo response that the token lacks. Both must have the same subject
// (OpenID Connect Core 1.0, section 5.3.2).
func withUserInfo(token object, userInfo string) ([]byte, error) {
	if len(userInfo) > MaxUserInfo {
		return nil, fmt.Errorf("larger than %d bytes", MaxUserInfo)
	}
	all, err := readObject([]byte(userInfo))
	if err != nil {
		return nil, err
	}
	if subject := all.told("sub"); subject == "" || subject != token.told("sub") {
		return nil, errors.New("sub differs from that of the ID token")
	}
	maps.Copy(all, token)
	return json.Marshal(all)
}
