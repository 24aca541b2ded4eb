package keystone

import (
	"cmp"
	"slices"

	"dms/facade/decode"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/textfile"
)

// Methods of authentication.
const (
	methodPassword = "password"
	methodToken    = "token"
	methodKey      = "application_credential"
)

type authRequest struct {
	method string
	user   string // access key ID
	secret string // its secret, or a token
	scope  scope
}

// entityInDomain names a user or a project. Domains and the owners of keys are ignored.
type entityInDomain struct {
	namedItem
	Domain namedItem `json:"domain"`
}

type idRef struct {
	ID string `json:"id"`
}

type authBody struct {
	Auth struct {
		Identity struct {
			Methods  []string `json:"methods"`
			Password *struct {
				User struct {
					entityInDomain
					Password string `json:"password"`
				} `json:"user"`
			} `json:"password"`
			Token *idRef `json:"token"`
			Key   *struct {
				namedItem
				Secret string         `json:"secret"`
				User   entityInDomain `json:"user"`
			} `json:"application_credential"`
		} `json:"identity"`
		Scope scope `json:"scope"`
	} `json:"auth"`
}

func parseAuth(body []byte) (authRequest, error) {
	in, err := decode.Body[authBody](body)
	req, identity := authRequest{scope: in.Auth.Scope}, in.Auth.Identity
	if err != nil {
		return req, err
	}
	methods := identity.Methods
	var given []string
	var key namedItem // clients send the access key ID as "id" or as "name"
	if p := identity.Password; p != nil {
		given, key, req.secret = append(given, methodPassword), p.User.namedItem, p.User.Password
	}
	if t := identity.Token; t != nil {
		given, req.secret = append(given, methodToken), t.ID
	}
	if k := identity.Key; k != nil {
		given, key, req.secret = append(given, methodKey), k.namedItem, k.Secret
	}
	if req.user = cmp.Or(key.ID, key.Name); key.Name != "" && key.Name != req.user {
		return req, errcode.Errorf(errcode.BadManageBody, "id and name refer to different access keys")
	}
	if len(methods) != 1 {
		return req, errcode.Errorf(errcode.BadManageBody, "auth.identity.methods must name one method")
	}
	switch req.method = methods[0]; req.method {
	case methodPassword, methodToken, methodKey:
	default:
		return req, errcode.Errorf(errcode.BadManageBody, `the method must be "password", "token" or "application_credential"`)
	}
	if !slices.Equal(given, methods) {
		return req, errcode.Errorf(errcode.BadManageBody, "auth.identity must contain methods and %s", req.method)
	}
	if req.secret = textfile.Trim(req.secret); req.secret == "" || req.method != methodToken && req.user == "" {
		return req, errcode.Errorf(errcode.BadManageBody, "auth.identity.%s is not complete", req.method)
	}
	return req, nil
}

// parseExchange reads an ID token, and the scope of the new token.
func parseExchange(body []byte) (idToken string, s scope, err error) {
	in, err := decode.Body[struct {
		Auth struct {
			IDToken idRef `json:"id_token"`
			Scope   scope `json:"scope"`
		} `json:"auth"`
	}](body)
	if err != nil {
		return "", s, err
	}
	// Clients send the content of a file, including its final newline.
	if idToken = textfile.Trim(in.Auth.IDToken.ID); idToken == "" {
		err = errcode.Errorf(errcode.BadManageBody, "auth.id_token.id is missing")
	}
	return idToken, in.Auth.Scope, err
}
