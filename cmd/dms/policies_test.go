package main

import "testing"

func testPolicies(t *testing.T, q string) {
	file := func(action, condition string) string {
		return writeTemp(t, `{"Statement":{"Sid":"Guard","Effect":"Deny","Principal":"*","Action":"`+action+`","Condition":{`+condition+`}}}`)
	}
	fails(t, "has no policy", "policy show", q)
	fails(t, "aws:sourceVpc", "policy set", q, file("*", `"StringEquals":{"aws:sourceVpc":"a"}`))
	succeeds(t, "", "group create --rate 1", q, "guarded") // status lists only the groups with a backlog and delivery settings
	succeeds(t, "", "message send", q, "x")
	succeeds(t, "", "policy set", q, file("*", ""))
	succeeds(t, "Guard", "policy show", q)
	succeeds(t, `queue "`+q+`" is omitted`, "status")
	succeeds(t, `statement "Guard" denies sqs:*; this can include deliveries from topics`, "policy list")
	fails(t, `statement "Guard" in the policy`, "message send", q, "x")
	fails(t, `statement "Guard" denies sqs:SendMessage`, "policy test", q, "SendMessage")

	succeeds(t, "", "policy set", q, file("sqs:SendMessage", `"Bool":{"aws:SecureTransport":false}`))
	succeeds(t, "the condition Bool on aws:SecureTransport does not hold", "policy test", q, "SendMessage")
	fails(t, "Guard", "policy test", q, "SendMessage", "--secure-transport=false")
	succeeds(t, "", "message send", q, "x")
	succeeds(t, "", "policy delete", q)
	fails(t, "has no policy", "policy show", q)
	succeeds(t, "", "group delete --yes", q, "guarded")

	succeeds(t, "", "topic create guarded")
	succeeds(t, "", "policy set topic:guarded", file("sns:Publish", ""))
	fails(t, "denies sns:Publish", "topic publish guarded x")
	succeeds(t, "", "topic delete guarded --yes")
}
