package api

import (
	"cmp"
	"crypto/tls"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/facade/aws"
	"dms/facade/service/sqsqueue"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/auth/oidc/oidctest"
	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/certtest"
)

// workload calls one node like an AWS SDK.
type workload struct {
	*testing.T
	cluster *nodetest.Cluster
	idp     *oidctest.Provider
	client  *http.Client
	project tenancy.ProjectID
	node    int
	from    string // the client address that a proxy reports
}

type temporaryKey struct {
	ID           string `xml:"AccessKeyId"`
	Secret       string `xml:"SecretAccessKey"`
	SessionToken string
	Expiration   time.Time
}

type awsResponse struct {
	Code   string       `xml:"Error>Code"`
	Key    temporaryKey `xml:"AssumeRoleWithWebIdentityResult>Credentials"`
	Caller string       `xml:"GetCallerIdentityResult>Arn"`
	status int
	body   string
}

func (w workload) on(node int) workload { w.node = node; return w }

// token returns a token of the provider with one role in the project, which lasts two hours.
func (w workload) token(role tenancy.Role, changes oidctest.M) string {
	now := time.Now()
	claims := oidctest.M{
		"sub": "pod", "jti": now.String(), "iat": nil, "nbf": nil, "exp": now.Add(2 * time.Hour).Unix(),
		"dms_projects": []oidctest.M{{"id": w.project, "roles": []tenancy.Role{role}}, {"id": oidctest.Project2, "roles": []string{"viewer"}}},
	}
	for name, value := range changes {
		claims[name] = value
	}
	return w.idp.Access(w, claims)
}

func (w workload) do(method, path, body string, prepare func(*http.Request)) (out awsResponse) {
	w.Helper()
	r, err := http.NewRequestWithContext(w.Context(), method, w.cluster.URL(w, w.node)+path, strings.NewReader(body))
	if err != nil {
		w.Fatal(err)
	}
	r.Header.Set("X-Forwarded-For", w.from)
	prepare(r)
	response, err := w.client.Do(r)
	if err != nil {
		w.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		w.Fatal(err)
	}
	_ = xml.Unmarshal(text, &out) // REST responses are JSON
	out.status, out.body = response.StatusCode, string(text)
	return out
}

func (w workload) exchange(token, role string, parameters ...string) awsResponse {
	w.Helper()
	form := url.Values{
		"Action": {"AssumeRoleWithWebIdentity"}, "Version": {aws.STSVersion}, "WebIdentityToken": {token}, "RoleSessionName": {"web"},
		"RoleArn": {"arn:aws:iam::" + sqsqueue.Account(string(w.project)) + ":role/" + role},
	}
	for i := 0; i < len(parameters); i += 2 {
		form.Set(parameters[i], parameters[i+1])
	}
	return w.do("POST", "/", form.Encode(), func(*http.Request) {})
}

func (w workload) assume(token, role string, parameters ...string) temporaryKey {
	w.Helper()
	got := w.exchange(token, role, parameters...)
	w.expect("the exchange", got, 200, "")
	return got.Key
}

func (w workload) signedAt(at time.Time, k temporaryKey, form string) awsResponse {
	w.Helper()
	return w.do("POST", "/", form, func(r *http.Request) {
		r.Header.Set("X-Amz-Security-Token", k.SessionToken)
		if err := accesskey.SignAmazon(r, []byte(form), k.ID, accesskey.Secret(k.Secret), "local-1", "sqs", at); err != nil {
			w.Fatal(err)
		}
	})
}

func (w workload) signed(k temporaryKey, form string) awsResponse {
	w.Helper()
	return w.signedAt(time.Now(), k, form)
}

func (w workload) rest(token, method, path, body string, want int) string {
	w.Helper()
	got := w.do(method, path, body, withToken(token))
	w.expect(method+" "+path, got, want, "")
	return got.body
}

func (w workload) expect(what string, got awsResponse, status int, code string) {
	w.Helper()
	if got.status != status || got.Code != code {
		w.Fatalf("%s: got %d %s, want %d %s", what, got.status, got.body, status, code)
	}
}

// awaitEverywhere waits until all nodes respond to the credentials with the error code.
func (w workload) awaitEverywhere(k temporaryKey, code string) {
	w.Helper()
	for node := range nodetest.Size {
		nodetest.WaitWithin(w.T, nodetest.Recovery, "the code "+code, func() (string, bool) {
			got := w.on(node).signed(k, "Action=ListQueues")
			return got.body, got.Code == code
		})
	}
}

func TestWebIdentity(t *testing.T) {
	t.Parallel()
	const boundOnly = oidctest.Project1
	authority, dir, idp := certtest.NewAuthority(t), t.TempDir(), oidctest.Start(t)
	cert, key, ca := filepath.Join(dir, "crt"), filepath.Join(dir, "key"), filepath.Join(dir, "ca")
	certtest.Write(t, authority.Issue(t, "api"), cert, key)
	certtest.WriteFile(t, ca, authority.PEM())
	c := nodetest.Start(t, behindLocalProxy, func(c *config.Config) {
		c.API.TLSCertFile, c.API.TLSKeyFile, c.API.ClientCAFile = cert, key, ca
		c.Tenants.BoundOnly, c.Tenants.TemporaryCredentialsTTL = map[tenancy.ProjectID]bool{boundOnly: true}, 90*time.Minute
		c.IdentityProviders = []config.IdentityProvider{{ID: "idp", Issuer: idp.URL, Audience: []string{oidctest.Audience}, ClockSkew: time.Second}}
	})
	clientWith := func(certificates ...tls.Certificate) *http.Client {
		return &http.Client{CheckRedirect: testkit.NoRedirect, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: authority.Pool(), Certificates: certificates}}}
	}
	tests := 0
	subtests := concurrently(t)
	defer subtests.wait()
	run := func(name string, project tenancy.ProjectID, test func(workload)) {
		tests++
		w := workload{cluster: c, idp: idp, client: clientWith(), project: cmp.Or(project, c.AccessKey(0).Project), from: fmt.Sprint("192.0.2.", tests)}
		subtests.run(name, func(t *testing.T) {
			w.T = t
			test(w)
		})
	}
	run("the token and the role decide", "", workload.testExchange)
	run("the credentials have only the role", "", workload.testRole)
	run("the credentials yield no others", "", workload.testNoDerivedCredentials)
	run("the shortest lifetime counts", "", workload.testLifetime)
	run("the credentials expire", "", workload.testExpiry)
	run("the credentials can be revoked", "", workload.testRevocation)
	run("a revocation ends a poll", "", workload.testRevokedPoll)
	run("token files are decoded", "", workload.testTokenFiles)
	run("failed exchanges are limited", "", workload.testFailureLimit)
	run("the credentials end with their project", "d0000000000000000000000000000067", workload.testDeletedProject)
	run("basic_auth needs a key that can only send", "", workload.testBasicAuthKeys)
	run("bound_only", boundOnly, func(w workload) {
		mine, holder, other := authority.Issue(w.T, "mine"), w, w
		holder.client, other.client = clientWith(mine), clientWith(authority.Issue(w.T, "other"))
		bound := w.token(tenancy.Producer, oidctest.M{"cnf": oidctest.M{"x5t#S256": certtest.Thumbprint(mine).String()}})
		w.expect("an unbound token", holder.exchange(w.token(tenancy.Producer, nil), "producer"), 400, "InvalidIdentityToken")
		k := holder.assume(bound, "producer")
		holder.awaitEverywhere(k, "")
		for _, thief := range []workload{w, other} {
			w.expect("the token without its certificate", thief.exchange(bound, "producer"), 400, "InvalidIdentityToken")
			w.expect("the credentials without their certificate", thief.signed(k, "Action=ListQueues"), 403, "SignatureDoesNotMatch")
		}
	})
}

func (w workload) testExchange() {
	producer, manager := w.token(tenancy.Producer, nil), w.token(tenancy.Manager, nil)
	arnOf := func(project tenancy.ProjectID, role string) string {
		return "arn:aws:iam::" + string(project) + ":role/" + role
	}
	for _, c := range []struct {
		name   string
		got    awsResponse
		status int
		code   string
	}{
		{"the granted role", w.exchange(producer+"\n", "producer"), 200, ""},
		{"the project ID", w.exchange(producer, "", "RoleArn", arnOf(w.project, "producer")), 200, ""},
		{"lesser roles", w.exchange(manager, "producer+consumer", "PolicyArns", ""), 200, ""},
		{"an ID token", w.exchange(w.token(tenancy.Producer, oidctest.M{"at_hash": "x"}), "producer"), 200, ""},
		{"another role", w.exchange(producer, "consumer"), 403, "AccessDenied"},
		{"one role too many", w.exchange(producer, "producer+manager"), 403, "AccessDenied"},
		{"an unknown role", w.exchange(manager, "admin"), 403, "AccessDenied"},
		{"the operator role", w.exchange(w.token(tenancy.Operator, nil), "operator"), 403, "AccessDenied"},
		{"the role of another project", w.exchange(manager, "", "RoleArn", arnOf(oidctest.Project2, "manager")), 403, "AccessDenied"},
		{"another project", w.exchange(manager, "", "RoleArn", arnOf(w.cluster.AccessKey(1).Project, "viewer")), 403, "AccessDenied"},
		{"another audience", w.exchange(w.token(tenancy.Producer, oidctest.M{"aud": "other"}), "producer"), 400, "InvalidIdentityToken"},
		{"another issuer", w.exchange(w.token(tenancy.Producer, oidctest.M{"iss": w.idp.URL + "/other"}), "producer"), 400, "InvalidIdentityToken"},
		{"a wrong signature", w.exchange(producer[:strings.LastIndex(producer, ".")]+manager[strings.LastIndex(manager, "."):], "producer"), 400, "InvalidIdentityToken"},
		{"a DMS token", w.exchange(w.cluster.Token(w, w.project, tenancy.Manager), "producer"), 400, "InvalidIdentityToken"},
		{"an expired token", w.exchange(w.token(tenancy.Producer, oidctest.M{"exp": time.Now().Unix() - 5}), "producer"), 400, "ExpiredTokenException"},
		{"no token", w.exchange("", "producer"), 400, "ValidationError"},
		{"no ARN", w.exchange(producer, "", "RoleArn", "producer"), 400, "ValidationError"},
		{"a bad session name", w.exchange(producer, "producer", "RoleSessionName", "a/b"), 400, "ValidationError"},
		{"too short", w.exchange(producer, "producer", "DurationSeconds", "899"), 400, "ValidationError"},
		{"too long", w.exchange(producer, "producer", "DurationSeconds", "43201"), 400, "ValidationError"},
		{"a policy", w.exchange(producer, "producer", "Policy", "{}"), 400, "ValidationError"},
		{"a managed policy", w.exchange(producer, "producer", "PolicyArns.member.1.arn", "arn:aws:iam::aws:policy/x"), 400, "ValidationError"},
		{"another action", w.exchange(producer, "producer", "Action", "GetCallerIdentity"), 403, "MissingAuthenticationToken"},
		{"a large body", w.exchange(strings.Repeat("x", 65<<10), "producer"), 403, "MissingAuthenticationToken"},
	} {
		if c.got.status != c.status || c.got.Code != c.code {
			w.Errorf("%s: got %d %s, want %d %s", c.name, c.got.status, c.got.body, c.status, c.code)
		}
	}
}

func (w workload) testRole() {
	token := w.token(tenancy.Manager, oidctest.M{"sub": "system:serviceaccount:shop:web", "client_id": "shop"})
	manager, producer := w.assume(token, "manager"), w.assume(token, "producer")
	w.expect("a manager creates", w.on(1).signed(manager, "Action=CreateQueue&QueueName=roles"), 200, "")
	for node := range nodetest.Size {
		w.expect("a producer sends", w.on(node).signed(producer, "Action=SendMessage&QueueUrl=roles&MessageBody=x"), 200, "")
	}
	w.expect("a producer receives", w.signed(producer, "Action=ReceiveMessage&QueueUrl=roles"), 403, "AccessDenied")
	want := "arn:aws:sts::" + sqsqueue.Account(string(w.project)) + ":assumed-role/producer/web"
	if got := w.signed(producer, "Action=GetCallerIdentity&Version="+aws.STSVersion); got.Caller != want {
		w.Errorf("got the caller %s, want %s", got.body, want)
	}
	for code, keys := range map[string][]temporaryKey{
		"InvalidClientTokenId": {
			{ID: producer.ID, Secret: producer.Secret},
			{ID: producer.ID, Secret: producer.Secret, SessionToken: manager.SessionToken},
			{ID: producer.ID, Secret: producer.Secret, SessionToken: producer.SessionToken[:100]},
		},
		"SignatureDoesNotMatch": {{ID: manager.ID, Secret: producer.Secret, SessionToken: manager.SessionToken}},
	} {
		for _, k := range keys {
			w.expect("mixed credentials", w.signed(k, "Action=ListQueues"), 403, code)
		}
	}
	trail := w.rest(token, "GET", "/v2/"+string(w.project)+"/audit?action=CreateQueue&actor=shop", "", 200)
	for _, part := range []string{`"issuer":"` + w.idp.URL, `"subject":"system:serviceaccount:shop:web"`, `"token_id":"` + manager.ID} {
		if !strings.Contains(trail, part) {
			w.Errorf("the audit trail lacks %s: %s", part, trail)
		}
	}
}

func (w workload) testNoDerivedCredentials() {
	k := w.assume(w.token(tenancy.Manager, nil), "manager")
	keys, request := "/v2/"+string(w.project)+"/access-keys", `{"roles":["manager"]}`
	w.expect("a REST signature", w.do("POST", keys, request, func(r *http.Request) {
		r.Header.Set("X-Amz-Security-Token", k.SessionToken)
		_ = accesskey.Sign(r, []byte(request), k.ID, accesskey.Secret(k.Secret), time.Now()) // fails only for a malformed URL
	}), 401, "")
	w.expect("an AWS signature", w.do("POST", keys, request, func(r *http.Request) {
		r.Header.Set("X-Amz-Security-Token", k.SessionToken)
		_ = accesskey.SignAmazon(r, []byte(request), k.ID, accesskey.Secret(k.Secret), "local-1", "sqs", time.Now())
	}), 401, "")
	w.rest(k.SessionToken, "POST", keys, request, 401)
	w.rest("", "POST", "/v3/auth/tokens", fmt.Sprintf(`{"auth":{"identity":{"methods":["token"],"token":{"id":%q}}}}`, k.SessionToken), 401)
	w.rest("", "POST", "/v3/auth/tokens", fmt.Sprintf(`{"auth":{"identity":{"methods":["password"],"password":{"user":{"id":%q,"password":%q}}}}}`, k.ID, k.Secret), 401)
	w.expect("another exchange", w.exchange(k.SessionToken, "manager"), 400, "InvalidIdentityToken")
}

func (w workload) testLifetime() {
	for _, c := range []struct {
		token      time.Duration
		parameters []string
		want       time.Duration
	}{
		{2 * time.Hour, nil, time.Hour},
		{2 * time.Hour, []string{"DurationSeconds", "900"}, 15 * time.Minute},
		{2 * time.Hour, []string{"DurationSeconds", "43200"}, 90 * time.Minute},
		{10 * time.Minute, nil, 10*time.Minute + time.Second}, // with the provider's clock_skew
	} {
		start := time.Now().Truncate(time.Second)
		k := w.assume(w.token(tenancy.Viewer, oidctest.M{"exp": start.Add(c.token).Unix()}), "viewer", c.parameters...)
		if k.Expiration.Before(start.Add(c.want)) || k.Expiration.After(time.Now().Add(c.want)) {
			w.Errorf("%+v: the credentials last %s", c, k.Expiration.Sub(start))
		}
	}
}

func (w workload) testExpiry() {
	lasting := w.assume(w.token(tenancy.Manager, nil), "manager")
	w.expect("create", w.signed(lasting, "Action=CreateQueue&QueueName=expiry"), 200, "")
	k := w.assume(w.token(tenancy.Manager, oidctest.M{"exp": time.Now().Unix() + 5}), "manager")
	w.expect("send", w.signed(lasting, "Action=SendMessage&QueueUrl=expiry&MessageBody=late&DelaySeconds=10"), 200, "") // due well after k expires
	const receive = "Action=ReceiveMessage&QueueUrl=expiry&WaitTimeSeconds=20&AttributeName.1=ApproximateReceiveCount"
	before := k.Expiration.Add(-time.Second)
	w.expect("a poll that outlasts the credentials", w.signedAt(before, k, receive), 400, "RequestTimeout")
	if got := w.signed(lasting, receive); !strings.Contains(got.body, "<Value>1</Value>") {
		w.Errorf("the message after the failed poll: %s", got.body)
	}
	w.awaitEverywhere(k, "ExpiredToken")
	w.expect("a request that was signed in time", w.signedAt(before, k, "Action=ListQueues"), 400, "RequestTimeout")
}

func (w workload) testRevocation() {
	token, manager := w.token(tenancy.Producer, nil), w.token(tenancy.Manager, nil)
	one, two := w.assume(token, "producer"), w.assume(token, "producer")
	foreign := w.cluster.AccessKey(1).Project
	w.rest(w.cluster.Token(w, foreign, tenancy.Manager), "DELETE", "/v2/"+string(foreign)+"/access-keys/"+one.ID, "", 404)
	w.rest(token, "DELETE", "/v2/"+string(w.project)+"/access-keys/"+one.ID, "", 403)
	w.awaitEverywhere(one, "")
	w.rest(manager, "DELETE", "/v2/"+string(w.project)+"/access-keys/"+one.ID, "", 204)
	w.awaitEverywhere(one, "InvalidClientTokenId")
	w.awaitEverywhere(two, "")

	w.expect("revoke the token", w.do("DELETE", "/v3/auth/tokens", "", func(r *http.Request) {
		r.Header.Set("X-Auth-Token", token)
		r.Header.Set("X-Subject-Token", token)
	}), 204, "")
	w.expect("exchange a revoked token", w.exchange(token, "producer"), 400, "InvalidIdentityToken")
	w.awaitEverywhere(two, "InvalidClientTokenId")
}

func (w workload) testFailureLimit() {
	// With a TLS handshake for each request, a slow client could stay below the limit.
	transport := w.client.Transport.(*http.Transport)
	transport.DisableKeepAlives, transport.MaxIdleConnsPerHost = false, 16
	defer w.client.CloseIdleConnections()
	nodetest.WaitWithin(w.T, nodetest.Recovery, "throttling", func() (string, bool) {
		responses := make([]awsResponse, 16) // on a busy machine, sequential requests can stay below the limit
		var clients sync.WaitGroup
		for i := range responses {
			clients.Go(func() {
				for range 10 {
					if responses[i] = w.exchange("not a token", "producer"); responses[i].Code != "InvalidIdentityToken" {
						break
					}
				}
			})
		}
		clients.Wait()
		return responses[0].body, slices.ContainsFunc(responses, func(r awsResponse) bool { return r.Code == "RequestThrottled" })
	})
}

func (w workload) testDeletedProject() {
	token, operator := w.token(tenancy.Manager, nil), w.cluster.Token(w, w.cluster.AccessKey(1).Project, tenancy.Operator)
	admin := "/admin/v1/projects/" + string(w.project)
	old := w.assume(token, "manager")
	w.expect("another node, just after provisioning", w.on(1).signed(old, "Action=ListQueues"), 200, "")
	w.rest(operator, "DELETE", admin, "", 204)
	w.awaitEverywhere(old, "InvalidClientTokenId")
	w.rest(operator, "GET", admin, "", 404)
	w.awaitEverywhere(w.assume(token, "manager"), "") // provisions the project again
	w.awaitEverywhere(old, "InvalidClientTokenId")
}

func (w workload) testRevokedPoll() {
	token := w.token(tenancy.Manager, nil)
	lasting, revoked := w.assume(token, "manager"), w.assume(token, "consumer")
	w.expect("create", w.signed(lasting, "Action=CreateQueue&QueueName=revoked"), 200, "")
	const receive = "Action=ReceiveMessage&QueueUrl=revoked&WaitTimeSeconds="
	polled := make(chan awsResponse, 1)
	go func() {
		defer close(polled)
		polled <- w.signed(revoked, receive+"20")
	}()
	w.expect("a shorter poll beside it", w.signed(lasting, receive+"1"), 200, "")
	w.rest(token, "DELETE", "/v2/"+string(w.project)+"/access-keys/"+revoked.ID, "", 204)
	w.expect("send", w.signed(lasting, "Action=SendMessage&QueueUrl=revoked&MessageBody=m"), 200, "")
	w.expect("the poll", <-polled, 403, "InvalidClientTokenId")
}

func (w workload) testTokenFiles() {
	token := w.token(tenancy.Producer, nil)
	intact, _ := testkit.SavedFiles(token)
	for name, file := range intact {
		if got := w.exchange(file, "producer"); !strings.Contains(got.body, "<Audience>"+oidctest.Audience+"</Audience>") {
			w.Errorf("%s: got %d %s without the audience", name, got.status, got.Code)
		}
	}
	if got := w.exchange(strings.Repeat("x", 65<<10), "producer"); !strings.Contains(got.body, "exceeds the 65536 bytes") {
		w.Errorf("a large file: %s", got.body)
	}
	w.expect("the exchange for a DMS token", w.do("POST", "/v3/OS-FEDERATION/identity_providers/idp/protocols/openid/auth", "", func(r *http.Request) {
		r.Header.Set("Authorization", "Bearer \ufeff"+token)
	}), 201, "")
	w.expect("a signed request to an endpoint with an account number", w.do("POST", "/000000000000", "Action=ListQueues", func(r *http.Request) {
		k := w.cluster.AccessKey(0)
		if err := accesskey.SignAmazon(r, []byte("Action=ListQueues"), k.ID, k.Secret, "local-1", "sqs", time.Now()); err != nil {
			w.Fatal(err)
		}
	}), 200, "")
}
