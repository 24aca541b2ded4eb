package keystone

import (
	"slices"

	"dms/facade/decode"
	"dms/facade/strictjson"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/textfile"
)

// Methods of authentication.
const (
	methodPassword = "password"
	methodToken    = "token"
	methodKey      = "application_credential"
)

// authRequest is the parsed body of POST /v3/auth/tokens.
type authRequest struct {
	method string
	user   string // access key ID
	secret string // its secret, or a token
	scope  scope
}

func parseAuth(body []byte) (authRequest, error) {
	var req authRequest
	var methods, given []string
	method := func(name string, m decode.Fields) func(*strictjson.Reader, string) error {
		return func(r *strictjson.Reader, path string) error {
			given = append(given, name)
			return m.Read(r, path)
		}
	}
	user := decode.Fields{{"id", req.parseName}, {"name", req.parseName}, {"password", decode.Into(&req.secret, decode.Text)}, {"domain", ignoreDomain}}
	owner := decode.Fields{{"id", ignoreText}, {"name", ignoreText}, {"domain", ignoreDomain}}
	identity := decode.Fields{
		{"methods", func(r *strictjson.Reader, name string) error {
			return r.Array(name, func(i int) error {
				if i > 0 {
					return errcode.Errorf(errcode.BadManageBody, "auth.identity.methods must name one method")
				}
				m, err := r.Text("a method")
				methods = append(methods, m)
				return err
			})
		}},
		{methodPassword, method(methodPassword, decode.Fields{{"user", user.Read}})},
		{methodToken, method(methodToken, decode.Fields{{"id", decode.Into(&req.secret, decode.Text)}})},
		{methodKey, method(methodKey, decode.Fields{
			{"id", req.parseName}, {"name", req.parseName}, {"secret", decode.Into(&req.secret, decode.Text)}, {"user", owner.Read},
		})},
	}
	err := decode.Body(body, decode.Fields{{"auth", decode.Fields{{"identity", identity.Read}, {"scope", req.scope.parse}}.Read}})
	if err != nil {
		return req, err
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

// parseName reads an access key ID, which clients send as "id" or as "name".
func (q *authRequest) parseName(r *strictjson.Reader, what string) error {
	text, err := r.Text(what)
	if err == nil && q.user != "" && text != q.user {
		return errcode.Errorf(errcode.BadManageBody, "id and name refer to different access keys")
	}
	q.user = text
	return err
}

// parseExchange reads an ID token, and the scope of the new token.
func parseExchange(body []byte) (idToken string, s scope, err error) {
	id := decode.Fields{{"id", decode.Into(&idToken, decode.Text)}}
	if err := decode.Body(body, decode.Fields{{"auth", decode.Fields{{"id_token", id.Read}, {"scope", s.parse}}.Read}}); err != nil {
		return "", s, err
	}
	// Clients send the content of a file, including its final newline.
	if idToken = textfile.Trim(idToken); idToken == "" {
		err = errcode.Errorf(errcode.BadManageBody, "auth.id_token.id is missing")
	}
	return idToken, s, err
}
