package aws

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/facade/middleware"
	"dms/facade/sns"
	"dms/facade/sqs"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/textfile"
)

const (
	assumeRole = "AssumeRoleWithWebIdentity"
	// maxExchangeBody is the most that is read of an unsigned request.
	maxExchangeBody = 64 << 10

	// The default and the minimum of DurationSeconds, as in AWS.
	defaultDuration = time.Hour
	minDuration     = 15 * time.Minute
)

var (
	// roleARN matches the account, which may also be a project ID, and the role name.
	roleARN     = regexp.MustCompile(`^arn:[a-z-]+:iam::([0-9]{12}|[0-9a-f]{32}):role/([\w+=,.@/-]{1,512})$`)
	sessionName = regexp.MustCompile(`^[\w+=,.@-]{2,64}$`)
)

// exchangeRequest has the parameters of AssumeRoleWithWebIdentity.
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

// runUnsigned serves a request without a signature. Only the token exchange and the confirmation of a subscription need none.
func (a *Adapter) runUnsigned(c *middleware.Call, protocol *Protocol) error {
	missing := &errcode.Error{Code: errcode.TokenMissing}
	if a.o.WebIdentity == nil && a.o.Confirmations == nil || sqs.IsJSON(c.Request) || !isRoot(c.Request) {
		return missing
	}
	if c.Request.ContentLength > maxExchangeBody {
		// The body is not read, so the action is unknown.
		missing.Message = fmt.Sprintf("the request has no signature, and exceeds the %d bytes that %s allows", maxExchangeBody, assumeRole)
		return missing
	}
	c.Route.Public, c.Route.MaxBody = true, maxExchangeBody
	if err := a.gate.ReadBody(c); err != nil {
		return err
	}
	request, err := sqs.Read(c.Request, c.Body)
	if err != nil {
		return missing
	}
	protocol.version = request.Version
	if request.Action == confirmAction && request.Version == sqs.SNSVersion {
		return a.runConfirmation(c, request)
	}
	act, _ := a.actions.find(request)
	if !act.login || a.o.WebIdentity == nil {
		return missing
	}
	return a.runLogin(c, act, request)
}

// runLogin runs an action whose handler verifies a credential itself.
func (a *Adapter) runLogin(c *middleware.Call, act action, request sqs.Request) error {
	c.Info.Action, c.Info.CountUse = request.Action, true
	rt := &c.Route
	rt.Action, rt.Public, rt.Login, rt.AnyMember = request.Action, true, true, true
	rt.Handler = func(c *middleware.Call) error { return a.respond(c, act, request) }
	return a.gate.Execute(c)
}

// assumeRoleWithWebIdentity exchanges an identity provider's token for temporary credentials.
func (a *Adapter) assumeRoleWithWebIdentity(c *middleware.Call, request sqs.Request) (any, error) {
	if a.o.WebIdentity == nil {
		return nil, request.Unknown()
	}
	in, err := parseExchange(request.Form())
	if err != nil {
		return nil, err
	}
	if err := a.gate.CheckAuthFailures(c, middleware.Token(in.token)); err != nil {
		return nil, err
	}
	id, notAfter, err := a.o.WebIdentity.VerifyWebIdentity(c.Context(), in.token)
	if err == nil {
		err = a.gate.CheckCertificate(c.Request, id)
	}
	if err != nil {
		return nil, middleware.TokenError(err)
	}
	a.gate.SetCaller(c, id)
	if id, err = a.narrowToRole(id, in.account, in.role); err != nil {
		return nil, err
	}
	a.gate.SetCaller(c, id)
	c.Signed = false // only the token counts
	project, _ := middleware.OnlyProject(id)
	release, err := a.gate.TakeSlot(c, project)
	if err != nil {
		return nil, err
	}
	defer release()
	if err := a.gate.AuthorizeOwnProject(c); err != nil {
		return nil, err
	}
	if requested := a.o.Now().Add(in.duration); requested.Before(notAfter) {
		notAfter = requested
	}
	issued, err := a.o.WebIdentity.IssueTemporary(id, in.sessionName, notAfter)
	if err != nil {
		return nil, middleware.TokenError(err)
	}
	a.gate.RecordIssued(c, middleware.SigningKey(issued.KeyID, issued.SessionToken))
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
		return in, sqs.Errorf(sns.ValidationError, "RoleArn must have the form arn:aws:iam::ACCOUNT:role/ROLE, where ACCOUNT is a project ID or its 12-digit account number.")
	case !sessionName.MatchString(in.sessionName):
		return in, sqs.Errorf(sns.ValidationError, "RoleSessionName must have 2 to 64 letters, digits or characters of _+=,.@-")
	case undecodable != nil:
		return in, sqs.Errorf(invalidIdentityToken, "WebIdentityToken is not text. Save the token file as UTF-8.")
	case in.token == "":
		return in, sqs.Errorf(sns.ValidationError, "WebIdentityToken is missing or empty.")
	}
	in.account, in.role = arn[1], arn[2]
	for name := range form {
		// Ignoring a session policy would grant more than the client asked for. An empty list is sent as "PolicyArns=".
		if strings.HasPrefix(name, "Policy") && form.Get(name) != "" {
			return in, sqs.Errorf(sns.ValidationError, "Session policies are not supported. Select fewer permissions with RoleArn.")
		}
	}
	if form.Has("DurationSeconds") {
		seconds, err := strconv.ParseInt(form.Get("DurationSeconds"), 10, 32)
		if in.duration = time.Duration(seconds) * time.Second; err != nil || in.duration < minDuration || in.duration > tenancy.MaxRoleSession {
			return in, sqs.Errorf(sns.ValidationError, "DurationSeconds must be %.0f to %.0f.", minDuration.Seconds(), tenancy.MaxRoleSession.Seconds())
		}
	}
	return in, nil
}

// narrowToRole returns the identity with only the project and the roles that a role ARN names. Several roles are joined with "+".
// The identity must have all their permissions.
func (a *Adapter) narrowToRole(id tenancy.Identity, account, name string) (tenancy.Identity, error) {
	const denied = "Not authorized to perform sts:" + assumeRole + ": "
	var projects []tenancy.ProjectID
	for project := range id.Grants {
		if account == string(project) || account == a.o.Accounts.Of(project) {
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
func (a *Adapter) assumedRole(id tenancy.Identity, sessionName string) (arn, userID string) {
	project, _ := middleware.OnlyProject(id)
	var roles []string
	for _, role := range id.Grants[project].Roles {
		roles = append(roles, string(role))
	}
	name := strings.Join(roles, "+")
	return "arn:aws:sts::" + a.o.Accounts.Of(project) + ":assumed-role/" + name + "/" + sessionName, name + ":" + sessionName
}

// The error kinds of the token exchange and of temporary credentials.
var (
	invalidIdentityToken = sqs.Kind{Code: "InvalidIdentityToken", Status: http.StatusBadRequest}
	expiredIdentityToken = sqs.Kind{Code: "ExpiredTokenException", Status: http.StatusBadRequest}
	expiredCredentials   = sqs.Kind{Shape: "ExpiredTokenException", Code: "ExpiredToken", Status: http.StatusForbidden}
	requestTimeout       = sqs.Kind{Shape: "RequestTimeout", Code: "RequestTimeout", Status: http.StatusBadRequest}
)

// retryIfExpiredInFlight replaces the error for credentials that expired after the request was signed with one that SDKs retry.
// The SDK for Go uses credentials until the moment at which they expire, so this happens in normal operation.
func retryIfExpiredInFlight(err error) error {
	if expired, ok := errors.AsType[*tenancy.SessionExpiredError](err); ok && expired.InFlight {
		return errcode.Wrap(errcode.BadRequest, sqs.Errorf(requestTimeout, "The temporary credentials expired during the request. Renew them and retry."))
	}
	return err
}

func stsActions() map[string]action {
	return map[string]action{
		"GetCallerIdentity": {anyKey: true, handle: (*Adapter).getCallerIdentity},
		assumeRole:          {login: true, handle: (*Adapter).assumeRoleWithWebIdentity},
	}
}

// getCallerIdentity describes an access key as an IAM user, and temporary credentials as an assumed role. Tools call it to validate
// credentials and to learn the account ID.
func (a *Adapter) getCallerIdentity(c *middleware.Call, _ sqs.Request) (any, error) {
	caller := c.Caller()
	arn, userID := a.callerARN(c), caller.Subject
	if caller.Session != nil {
		arn, userID = a.assumedRole(caller, caller.Session.Name)
	}
	return struct {
		ARN     string `xml:"Arn"`
		UserID  string `xml:"UserId"`
		Account string
	}{arn, userID, a.account(c)}, nil
}
