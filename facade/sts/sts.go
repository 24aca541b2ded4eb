// Package sts serves the actions of AWS STS: the exchange of a token for temporary credentials, and GetCallerIdentity.
package sts

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/facade/apierror"
	"dms/facade/aws"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/textfile"
)

const (
	assumeRole = "AssumeRoleWithWebIdentity"

	// The default and the minimum of DurationSeconds, as in AWS.
	defaultDuration = time.Hour
	minDuration     = 15 * time.Minute
)

var (
	// roleARN matches the account, which may also be a project ID, and the role name.
	roleARN     = regexp.MustCompile(`^arn:[a-z-]+:iam::([0-9]{12}|[0-9a-f]{32}):role/([\w+=,.@/-]{1,512})$`)
	sessionName = regexp.MustCompile(`^[\w+=,.@-]{2,64}$`)
)

type adapter struct{ svc *service.Service }

func New(s *service.Service) aws.API {
	a := adapter{s}
	return aws.API{Name: "STS", Translate: translate, Actions: map[string]aws.Action{
		"GetCallerIdentity": {AnyKey: true, Handle: a.getCallerIdentity},
		assumeRole:          {Login: true, Handle: a.assumeRoleWithWebIdentity},
	}}
}

func translate(action string, err error) *awserr.Error {
	translated := aws.Translate(err)
	if action == assumeRole && apierror.Is(err, errcode.TokenInvalid) {
		translated.Kind = awserr.InvalidIdentityToken
	}
	return translated
}

type exchangeRequest struct {
	account, role, sessionName, token string
	duration                          time.Duration
}

type exchangeResult struct {
	Credentials struct {
		AccessKeyID     string `xml:"AccessKeyId"`
		SecretAccessKey string
		SessionToken    string
		Expiration      time.Time
	}
	Subject  string `xml:"SubjectFromWebIdentityToken"`
	ARN      string `xml:"AssumedRoleUser>Arn"`
	RoleID   string `xml:"AssumedRoleUser>AssumedRoleId"`
	Provider string
	Audience string `xml:",omitempty"`
}

// assumeRoleWithWebIdentity exchanges an identity provider's token for temporary credentials.
func (a adapter) assumeRoleWithWebIdentity(c *middleware.Call, request aws.Request) (any, error) {
	in, err := parseExchange(request.Form)
	if err != nil {
		return nil, err
	}
	if err := a.svc.Gate.CheckAuthFailures(c, middleware.Token(in.token)); err != nil {
		return nil, err
	}
	id, notAfter, err := a.svc.Credentials.VerifyWebIdentity(c.Context(), in.token)
	if err == nil {
		err = a.svc.Gate.CheckCertificate(c.Request, id)
	}
	if err != nil {
		return nil, middleware.TokenError(err)
	}
	a.svc.Gate.SetCaller(c, id)
	if id, err = a.narrowToRole(id, in.account, in.role); err != nil {
		return nil, err
	}
	a.svc.Gate.SetCaller(c, id)
	c.Signed = false // only the token counts
	project, _ := middleware.OnlyProject(id)
	release, err := a.svc.Gate.TakeSlot(c, project)
	if err != nil {
		return nil, err
	}
	defer release()
	if err := a.svc.Gate.AuthorizeOwnProject(c); err != nil {
		return nil, err
	}
	if requested := a.svc.Now().Add(in.duration); requested.Before(notAfter) {
		notAfter = requested
	}
	issued, err := a.svc.Credentials.IssueTemporary(id, in.sessionName, notAfter)
	if err != nil {
		return nil, middleware.TokenError(err)
	}
	a.svc.Gate.RecordIssued(c, middleware.SigningKey(issued.KeyID, issued.SessionToken))
	out := exchangeResult{Subject: id.Subject, Provider: id.Issuer, Audience: audienceOf(in.token)}
	out.ARN, out.RoleID = a.assumedRole(id, in.sessionName)
	keys := &out.Credentials
	keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken, keys.Expiration = issued.KeyID, issued.Secret, issued.SessionToken, issued.Expires
	return out, nil
}

// audienceOf returns the first audience of a verified token, or else its client ID.
func audienceOf(token string) string {
	_, rest, _ := strings.Cut(token, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	var claims map[string]any
	if payload, err := base64.RawURLEncoding.DecodeString(encoded); err != nil || json.Unmarshal(payload, &claims) != nil {
		return ""
	}
	if list, _ := claims["aud"].([]any); len(list) > 0 {
		claims["aud"] = list[0]
	}
	audience, _ := claims["aud"].(string)
	client, _ := claims["client_id"].(string)
	return cmp.Or(audience, client)
}

func parseExchange(form url.Values) (exchangeRequest, error) {
	// SDKs send the content of the token file as it is.
	token, undecodable := textfile.Decode([]byte(form.Get("WebIdentityToken")))
	in := exchangeRequest{sessionName: form.Get("RoleSessionName"), token: textfile.Trim(string(token)), duration: defaultDuration}
	arn := roleARN.FindStringSubmatch(form.Get("RoleArn"))
	switch {
	case arn == nil:
		return in, awserr.Errorf(awserr.ValidationError, "RoleArn must have the form arn:aws:iam::ACCOUNT:role/ROLE, where ACCOUNT is a project ID or its 12-digit account number.")
	case !sessionName.MatchString(in.sessionName):
		return in, awserr.Errorf(awserr.ValidationError, "RoleSessionName must have 2 to 64 letters, digits or characters of _+=,.@-")
	case undecodable != nil:
		return in, awserr.Errorf(awserr.InvalidIdentityToken, "WebIdentityToken is not text. Save the token file as UTF-8.")
	case in.token == "":
		return in, awserr.Errorf(awserr.ValidationError, "WebIdentityToken is missing or empty.")
	}
	in.account, in.role = arn[1], arn[2]
	for name := range form {
		// Ignoring a session policy would grant more than the client asked for. An empty list is sent as "PolicyArns=".
		if strings.HasPrefix(name, "Policy") && form.Get(name) != "" {
			return in, awserr.Errorf(awserr.ValidationError, "Session policies are not supported. Select fewer permissions with RoleArn.")
		}
	}
	if form.Has("DurationSeconds") {
		seconds, err := strconv.ParseInt(form.Get("DurationSeconds"), 10, 32)
		if in.duration = time.Duration(seconds) * time.Second; err != nil || in.duration < minDuration || in.duration > tenancy.MaxRoleSession {
			return in, awserr.Errorf(awserr.ValidationError, "DurationSeconds must be %.0f to %.0f (15m to 12h).", minDuration.Seconds(), tenancy.MaxRoleSession.Seconds())
		}
	}
	return in, nil
}

// narrowToRole limits the identity to a role ARN's project and roles, joined with "+". The identity must have all their permissions.
func (a adapter) narrowToRole(id tenancy.Identity, account, name string) (tenancy.Identity, error) {
	const denied = "Not authorized to perform sts:" + assumeRole + ": "
	var projects []tenancy.ProjectID
	for project := range id.Grants {
		if account == string(project) || account == a.svc.Accounts.Of(project) {
			projects = append(projects, project)
		}
	}
	if len(projects) != 1 {
		return id, &errcode.Error{Code: errcode.AccessDenied, Message: denied + "the token does not grant the project in RoleArn"}
	}
	var scope tenancy.KeyScope
	for role := range strings.SplitSeq(name, "+") {
		scope.Roles = append(scope.Roles, tenancy.Role(role))
	}
	if scope.Validate() != nil || slices.Contains(scope.Roles, tenancy.Operator) {
		return id, &errcode.Error{Code: errcode.AccessDenied, Message: denied + "the role must be viewer, producer, consumer or manager, or several joined with +"}
	}
	project := projects[0]
	if !scope.Within(id, project) {
		return id, &errcode.Error{Code: errcode.AccessDenied, Message: denied + "the token does not grant the role in RoleArn"}
	}
	id.Grants = map[tenancy.ProjectID]tenancy.Grant{project: scope.Grant(id.Grants[project].Name)}
	return id, nil
}

// assumedRole returns the ARN and the user ID of a role session.
func (a adapter) assumedRole(id tenancy.Identity, sessionName string) (arn, userID string) {
	project, _ := middleware.OnlyProject(id)
	arn = policy.SessionARN(a.svc.Accounts.Of(project), id.Grants[project].Roles, sessionName)
	return arn, strings.Split(arn, "/")[1] + ":" + sessionName
}

// getCallerIdentity shows an access key as an IAM user, and temporary credentials as an assumed role. Tools use it to test credentials.
func (a adapter) getCallerIdentity(c *middleware.Call, _ aws.Request) (any, error) {
	caller := c.Caller()
	arn, userID := a.svc.CallerARN(c), caller.Subject
	if caller.Session != nil {
		arn, userID = a.assumedRole(caller, caller.Session.Name)
	}
	return struct {
		ARN     string `xml:"Arn"`
		UserID  string `xml:"UserId"`
		Account string
	}{arn, userID, a.svc.Account(c)}, nil
}
