package policy

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/tenancy"
)

const (
	owner   = "444455556666"
	partner = "111122223333"
	third   = "777788889999"
)

// projects has every other account as a grantee, so that only the statements of a policy limit its grants.
var projects = map[string]tenancy.ProjectID{partner: "analytics", third: "billing"}

var noon = time.Date(2009, 1, 31, 13, 0, 0, 0, time.UTC)

// stored returns the attributes of a queue whose policy has been set with these statements.
func stored(name, statements string) map[string]string {
	text := strings.NewReplacer("'", `"`, "OWNER", owner, "PARTNER", partner, "THIRD", third).Replace(`{"Version":"2012-10-17","Statement":[` + statements + `]}`)
	attributes := map[string]string{queueKey: text, topicKey: text}
	SourceOf("shop", owner, name, attributes).Confirm(attributes, projects)
	return attributes
}

func compile(name, statements string) *Policy {
	return Compile(SourceOf("shop", owner, name, stored(name, statements)))
}

// by returns a request of the user "alice". Each fact is key=value.
func by(account, action string, facts ...string) Request {
	r := Request{Action: Named(action), Account: account, From: projects[account], ARNs: []string{UserARN(account, "alice")}, Secure: true, Time: noon, Address: netip.MustParseAddr("198.51.100.1")}
	for _, fact := range facts {
		switch key, value, _ := strings.Cut(fact, "="); key {
		case "user":
			r.ARNs[0] = UserARN(account, value)
		case "role":
			r.ARNs, r.Session = append(r.ARNs, RoleARN(account, value)), SessionARN(account, []tenancy.Role{tenancy.Role(value)}, "s")
		case "ip":
			r.Address = netip.MustParseAddr(value)
		case "plain":
			r.Secure = false
		case "later":
			r.Time = noon.Add(3 * time.Hour)
		case "endpoint":
			r.SetEndpoint(value)
		}
	}
	return r
}

func from(account, source string) Request {
	r := Delivery(account, source, noon)
	r.From = projects[account]
	return r
}

type requests = []Request

// The cases restate the examples in the developer guides of SQS and SNS, and the rules of the IAM policy reference.
func TestExamplePolicies(t *testing.T) {
	const (
		send, receive = "SendMessage", "ReceiveMessage"
		queue, topic  = "queue1", "topic:events"
		onQueue       = `'Resource':'arn:aws:sqs:us-east-2:OWNER:queue1'`
		onTopic       = `'Resource':'arn:aws:sns:us-east-2:OWNER:events'`
		allow, deny   = `{'Effect':'Allow',`, `{'Effect':'Deny',`
		denyAll       = deny + `'Principal':'*','Action':'sqs:*',`
	)
	for name, c := range map[string]struct {
		on, statements  string
		allowed, denied requests
	}{
		"one action for one account": {
			queue, allow + `'Principal':{'AWS':['PARTNER']},'Action':'sqs:SendMessage',` + onQueue + `}`,
			requests{by(partner, send), by(partner, "SendMessageBatch"), by(owner, receive)}, requests{by(partner, receive), by(third, send), from(partner, topic)},
		},
		"two actions in any region": {
			queue, allow + `'Principal':{'AWS':'PARTNER'},'Action':['sqs:SendMessage','sqs:ReceiveMessage'],'Resource':'arn:aws:sqs:*:OWNER:queue1'}`,
			requests{by(partner, send), by(partner, receive)}, requests{by(partner, "DeleteMessage")},
		},
		"all actions for two accounts are only the shareable ones": {
			queue, allow + `'Principal':{'AWS':['PARTNER','THIRD']},'Action':'sqs:*',` + onQueue + `}`,
			requests{by(partner, receive), by(third, "GetQueueUrl")}, requests{by(partner, "SetQueueAttributes"), by(third, "DeleteQueue"), by(third, "AddPermission")},
		},
		"a role and a user of another account": {
			queue, allow + `'Principal':{'AWS':['arn:aws:iam::PARTNER:role/producer','arn:aws:iam::PARTNER:user/bob']},'Action':'sqs:*',` + onQueue + `}`,
			requests{by(partner, send, "role=producer"), by(partner, send, "user=bob")}, requests{by(partner, send), by(third, send, "user=bob")},
		},
		"all users are only the owner's": {
			queue, allow + `'Principal':'*','Action':'sqs:ReceiveMessage',` + onQueue + `}`, requests{by(owner, receive)}, requests{by(partner, receive)},
		},
		"for a limited time": {
			queue, allow + `'Principal':{'AWS':'PARTNER'},'Action':'sqs:ReceiveMessage',` + onQueue +
				`,'Condition':{'DateGreaterThan':{'aws:CurrentTime':'2009-01-31T12:00Z'},'DateLessThan':{'aws:CurrentTime':'2009-01-31T15:00Z'}}}`,
			requests{by(partner, receive)}, requests{by(partner, receive, "later")},
		},
		"an allowed network with a denied address and a denied network": {
			queue, allow + `'Principal':{'AWS':'PARTNER'},'Action':'sqs:SendMessage','Condition':{'IpAddress':{'aws:SourceIp':'192.0.2.0/24'},'NotIpAddress':{'aws:SourceIp':'192.0.2.188/32'}}},` +
				denyAll + onQueue + `,'Condition':{'IpAddress':{'aws:SourceIp':['10.1.2.0/24','2001:db8::/32']}}}`,
			requests{by(partner, send, "ip=192.0.2.1"), by(owner, send), from(owner, topic)},
			requests{by(partner, send, "ip=192.0.2.188"), by(partner, send), by(owner, receive, "ip=10.1.2.3"), by(owner, send, "ip=2001:db8::1")},
		},
		"a Deny wins, in the resource form of 2008": {
			queue, allow + `'Principal':{'AWS':'PARTNER'},'Action':'sqs:*'},` + deny + `'Principal':{'aws':'PARTNER'},'Action':'SQS:sendmessage','Resource':'/OWNER/queue1'}`,
			requests{by(partner, receive), by(owner, send)}, requests{by(partner, send)},
		},
		"TLS only": {
			queue, denyAll + onQueue + `,'Condition':{'Bool':{'aws:SecureTransport':false}}}`, requests{by(owner, send), from(owner, topic)}, requests{by(owner, send, "plain")},
		},
		"a topic of another account sends": {
			queue, allow + `'Principal':{'Service':'sns.amazonaws.com'},'Action':'sqs:SendMessage',` + onQueue + `,'Condition':{'ArnEquals':{'aws:SourceArn':'arn:aws:sns:us-east-2:PARTNER:events'}}}`,
			requests{from(partner, topic), from(owner, "topic:other")}, requests{from(partner, "topic:other"), from(third, topic), from(partner, "events"), by(partner, send)},
		},
		"only one topic sends": {
			queue, deny + `'Principal':{'AWS':'*'},'Action':'sqs:SendMessage','Condition':{'ArnNotLike':{'aws:SourceArn':'arn:aws-cn:sns:cn-north-1:OWNER:ev*'}}}`,
			requests{from(owner, topic), by(owner, receive)}, requests{from(owner, "topic:other"), by(owner, send)},
		},
		"only one role receives": {
			queue, deny + `'Principal':{'AWS':'*'},'Action':['sqs:ReceiveMessage','sqs:DeleteMessageBatch'],'Condition':{'StringNotLike':{'aws:PrincipalARN':'arn:aws:iam::OWNER:role/consumer'}}}`,
			requests{by(owner, receive, "role=consumer"), by(owner, send)}, requests{by(owner, receive, "role=manager"), by(owner, "DeleteMessage")},
		},
		"only the own account, except for services": {
			queue, denyAll + `'Condition':{'StringNotEquals':{'aws:PrincipalAccount':'THIRD'},'BoolIfExists':{'aws:PrincipalIsAWSService':'false'}}}`,
			requests{from(owner, topic)}, requests{by(owner, send)},
		},
		"a negated operator holds without its key": {
			queue, denyAll + `'Condition':{'NotIpAddress':{'aws:SourceIp':'198.51.100.1'}}}`, requests{by(owner, send)}, requests{from(owner, topic)},
		},
		"IfExists holds without its key": {
			queue, denyAll + `'Condition':{'StringEqualsIfExists':{'aws:SourceAccount':'THIRD'}}}`, requests{from(owner, topic)}, requests{by(owner, send)},
		},
		"Null true":  {queue, denyAll + `'Condition':{'Null':{'aws:SourceArn':'true'}}}`, requests{from(owner, topic)}, requests{by(owner, send)}},
		"Null false": {queue, denyAll + `'Condition':{'Null':{'aws:SourceArn':false}}}`, requests{by(owner, send)}, requests{from(owner, topic)}},
		"NotAction": {
			queue, deny + `'Principal':'*','NotAction':['sqs:Get*','sqs:Sen?Message']}`, requests{by(owner, send), by(owner, "GetQueueUrl")}, requests{by(owner, receive)},
		},
		"NotPrincipal with a user and its account": {
			queue, deny + `'NotPrincipal':{'AWS':['arn:aws:iam::OWNER:user/bob','arn:aws:iam::OWNER:root']},'Action':'*'}`,
			requests{by(owner, send, "user=bob")}, requests{by(owner, send), from(owner, topic)},
		},
		"a session": {
			queue, deny + `'Principal':{'AWS':'arn:aws:sts::OWNER:assumed-role/producer/s'},'Action':'*'}`, requests{by(owner, send)}, requests{by(owner, send, "role=producer")},
		},
		"another queue": {queue, denyAll + `'Resource':'arn:aws:sqs:*:OWNER:queue2'}`, requests{by(owner, send)}, nil},
		"NotResource":   {queue, denyAll + `'NotResource':'arn:aws:sqs:*:OWNER:queue2'}`, nil, requests{by(owner, send)}},
		"S3 and an organization get nothing": {
			queue, allow + `'Principal':{'Service':'s3.amazonaws.com'},'Action':'sqs:SendMessage','Condition':{'StringEquals':{'aws:SourceAccount':'PARTNER'}}},` +
				allow + `'Principal':{'AWS':'PARTNER'},'Action':'sqs:*','Condition':{'StringEquals':{'aws:PrincipalOrgID':'o-1'}}}`,
			requests{by(owner, send)}, requests{by(partner, send), from(partner, topic)},
		},
		"the default policy of a topic": {
			topic, allow + `'Principal':{'AWS':'*'},'Action':['SNS:Publish','SNS:Subscribe'],` + onTopic + `,'Condition':{'StringEquals':{'AWS:SourceOwner':'OWNER'}}}`,
			requests{by(owner, "Publish")}, requests{by(partner, "Publish")},
		},
		"another account publishes": {
			topic, allow + `'Principal':{'AWS':'arn:aws:iam::PARTNER:root'},'Action':'sns:Publish',` + onTopic + `}`,
			requests{by(partner, "PublishBatch")}, requests{by(partner, "Subscribe"), by(third, "Publish")},
		},
		"subscriptions only over HTTPS": {
			topic, allow + `'Principal':{'AWS':'PARTNER'},'Action':'sns:Subscribe',` + onTopic + `,'Condition':{'StringEquals':{'sns:Protocol':'https'}}}`,
			requests{by(partner, "Subscribe", "endpoint=https://example.com")}, requests{by(partner, "Subscribe", "endpoint=http://example.com")},
		},
		"only some endpoints": {
			topic, deny + `'Principal':'*','Action':'sns:Subscribe','Condition':{'StringNotLike':{'sns:Endpoint':['https://example.com/*','arn:aws:sqs:eu-west-1:OWNER:q*']}}}`,
			requests{by(owner, "Subscribe", "endpoint=https://example.com/a"), by(owner, "Subscribe", "endpoint="+ARN(owner, queue))},
			requests{by(owner, "Subscribe", "endpoint=https://example.org/a")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := compile(c.on, c.statements)
			if err := p.Check(nil); err != nil {
				t.Fatal(err)
			}
			for want, all := range map[bool]requests{true: c.allowed, false: c.denied} {
				for _, r := range all {
					if d := p.Evaluate(&r); d.Allowed != want || !want && r.Account == owner && !p.MayDeny(r.Action) {
						t.Errorf("%+v: got %+v, want allowed %t: %+v", r, d, want, p.Explain(&r))
					}
				}
			}
		})
	}
}

func TestADenyThatCannotBeEvaluatedIsRejected(t *testing.T) {
	const all = `'Principal':'*','Action':'*'`
	for rest, want := range map[string]string{
		all + `,'Condition':{'StringNotEquals':{'aws:sourceVpce':'vpce-1'}}`:  "aws:sourceVpce",
		all + `,'Condition':{'NumericLessThan':{'aws:SourceAccount':1}}`:      "NumericLessThan",
		all + `,'Condition':{'StringEquals':{'aws:SourceIp':'192.0.2.1'}}`:    "not supported for aws:SourceIp",
		all + `,'Condition':{'IpAddress':{'aws:SourceIp':'192.0.2'}}`:         "not a valid value",
		all + `,'Condition':{'Bool':{'aws:SecureTransport':[]}}`:              "no value",
		all + `,'Condition':{'Bool':{'aws:SecureTransport':[null]}}`:          "must be a string",
		all + `,'Condition':{'Bool':{'aws:SecureTransport':false},'Bool':{}}`: "twice",
		all + `,'Conditions':{}`:                              "unknown",
		all + `,'Resource':'arn:aws:sqs:*:*:${aws:username}'`: "variable",
		all + `,'NotAction':'*'`:                              "either",
		`'Action':'*'`:                                        "Principal",
		`'Principal':'*','Action':['sqs:SendMessage','sqs:RecieveMessage']`:       "sqs:RecieveMessage",
		`'Principal':{'AWS':'arn:aws:iam::OWNER:user/*'},'Action':'*'`:            "wildcards",
		`'Principal':{'Federated':'cognito-identity.amazonaws.com'},'Action':'*'`: "Federated",
	} {
		p := compile("q", `{'Sid':'Guard','Effect':'Deny',`+rest+`}`)
		if err := p.Check(nil); err == nil || !strings.Contains(err.Error(), `"Guard"`) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want the name and %q", rest, err, want)
		}
		if p.Check(p) != nil || p.MayDeny(Send) || len(p.Warnings()) != 1 {
			t.Errorf("%s: a stored statement must stay, without effect and with one warning: %q", rest, p.Warnings())
		}
		if err := compile("q", `{'Effect':'Allow',`+rest+`}`).Check(nil); err != nil {
			t.Errorf("%s as an Allow: %v", rest, err)
		}
	}
	for _, text := range []string{
		`{"Statement":{"Effect":"deny"}}`, `{"Statement":{"effect":"Deny"}}`, `{"Statements":{"Effect":"Deny"}}`,
		`{"Statement":{"Effect":"Deny","Effect":"Allow"}}`, `{"Statement":{"Effect":"Deny"},"Statement":[]}`, `{"Statement":"Deny"}`,
	} {
		if Compile(Source{Name: "q", Text: text}).Check(nil) == nil {
			t.Errorf("%s was accepted", text)
		}
	}
}

func TestOnlyAPolicyThatWasSetHereGrants(t *testing.T) {
	const grant = `{'Effect':'Allow','Principal':{'AWS':'PARTNER'},'Action':'sqs:*'},`
	const deny = `{'Effect':'Deny','Principal':'*','Action':'sqs:ReceiveMessage','Resource':'arn:aws:sqs:*:OWNER:q'}`
	set := stored("q", grant+deny)
	overwritten, unmarked := maps.Clone(set), maps.Clone(set)
	overwritten[queueKey] += " "
	delete(unmarked, markerKey)
	for name, c := range map[string]struct {
		Source
		grants bool
	}{
		"set":                           {SourceOf("shop", owner, "q", set), true},
		"stored by 0.7.0":               {SourceOf("shop", owner, "q", unmarked), false},
		"overwritten by 0.7.0":          {SourceOf("shop", owner, "q", overwritten), false},
		"restored into another project": {SourceOf("copy", third, "q", set), false},
		"restored under another name":   {SourceOf("shop", owner, "restored", set), false},
		"with an unenforced Deny":       {SourceOf("shop", owner, "q", stored("q", grant+deny+`,{'Effect':'Deny'}`)), false},
	} {
		p := Compile(c.Source)
		if got := p.Evaluate(new(by(partner, "SendMessage"))).Allowed; got != c.grants || (p.Grants()[0].Project != "") != c.grants {
			t.Errorf("%s: grants %t, reported as %+v", name, got, p.Grants())
		}
		successor := by(partner, "SendMessage")
		if successor.From = "another project with that number"; p.Evaluate(&successor).Allowed {
			t.Errorf("%s: the grant follows the number", name)
		}
		own := by(c.Account, "ReceiveMessage")
		if own.From = ""; p.Evaluate(&own).Allowed {
			t.Errorf("%s: the Deny does not hold", name)
		}
	}
}

// randomPolicy combines the elements that come closest to admitting a stranger. It names only the given accounts.
func randomPolicy(random *rand.Rand, accounts ...string) string {
	pick := func(all ...string) string { return all[random.IntN(len(all))] }
	value := func() string {
		account := pick(append(slices.Repeat(accounts, 4), "*", "????????????", partner[:11]+"?", partner[:6]+"*", "")...)
		return pick("*", account, account, "arn:aws:iam::"+account+":"+pick("root", "user/alice", "role/manager", "*"),
			"arn:aws:"+pick("sns", "sqs", "*")+":*:"+account+":"+pick("events", "*"), "arn:*")
	}
	var statements []string
	for range 1 + random.IntN(3) {
		conditions := make(map[string]any)
		for range random.IntN(3) {
			operator := pick("", "", "ForAllValues:", "ForAnyValue:") +
				pick("StringEquals", "StringLike", "StringNotEquals", "StringNotLike", "ArnLike", "ArnNotEquals") + pick("", "", "IfExists")
			key := pick("aws:SourceArn", "aws:SourceAccount", "aws:SourceOwner", "aws:PrincipalAccount", "aws:PrincipalArn")
			conditions[operator] = map[string]any{key: []string{value(), value()}}
			if random.IntN(8) == 0 {
				conditions["Null"] = map[string]any{key: pick("true", "false")}
			}
		}
		principal := []any{"*", map[string]string{"AWS": value()}, map[string]string{"AWS": "*"}, map[string]string{"Service": topicService}}[random.IntN(4)]
		text, _ := json.Marshal(map[string]any{
			"Effect": "Allow", pick("Principal", "Principal", "NotPrincipal"): principal, pick("Action", "Action", "Action", "NotAction"): pick("*", "*", "sqs:Send*", "sns:*"), "Condition": conditions,
		})
		statements = append(statements, string(text))
	}
	return strings.Join(statements, ",")
}

func TestNoPolicyGrantsToAProjectThatItDoesNotName(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	grants := func(p *Policy, account string) bool {
		all := requests{from(account, "topic:events"), from(account, "events")}
		for _, action := range p.service().names {
			all = append(all, by(account, action, "role=manager"))
		}
		for _, r := range all {
			if p.Evaluate(&r).Allowed {
				return true
			}
		}
		return false
	}
	named := 0
	for i := range 3000 {
		p := compile([]string{"q", "topic:t"}[i%2], randomPolicy(random, owner, third))
		if grants(p, partner) {
			t.Fatalf("the policy does not name %s, but admits it: %s", partner, p.Text)
		}
		if grants(p, third) {
			named++
		}
	}
	if named < 50 {
		t.Errorf("only %d policies admit the account that they name, so the test proves little", named)
	}
}

func FuzzCompile(f *testing.F) {
	f.Add(stored("q", randomPolicy(rand.New(rand.NewPCG(1, 2)), third))[queueKey])
	f.Add(`{"Statement":[null,1,{"Effect":"Deny","Principal":{"AWS":[null]},"Action":"","Resource":"","Condition":{"Null":null}}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		attributes := map[string]string{queueKey: text}
		SourceOf("shop", owner, "q", attributes).Confirm(attributes, projects)
		p, r := Compile(SourceOf("shop", owner, "q", attributes)), by(partner, "SendMessage")
		_, _, _ = p.Restrictions(), p.Warnings(), p.Explain(&r)
		if p != nil && p.Evaluate(&r).Allowed && !strings.Contains(text, partner) && !strings.Contains(text, `\u`) {
			t.Fatal("the policy admits an account that it does not name")
		}
	})
}

func BenchmarkTenDenyStatements(b *testing.B) {
	const one = `{'Effect':'Deny','Principal':'*','Action':'sqs:*','Condition':{'ArnLike':{'aws:PrincipalArn':'arn:aws:iam::OWNER:user/intern-*'}}}`
	p, r := compile("q", strings.Repeat(one+",", 9)+one), by(owner, "SendMessage", "role=producer")
	for b.Loop() {
		if !p.Evaluate(&r).Allowed {
			b.Fatal("denied")
		}
	}
}
