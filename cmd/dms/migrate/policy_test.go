package migrate

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws/arn"
)

func TestPoliciesGrantNothingOutsideTheProject(t *testing.T) {
	const source, project = "111111111111", "222222222222"
	owner := arn.ARN{Partition: "aws-cn", Service: "sqs", AccountID: source, Resource: "q-" + source}
	for _, c := range []struct {
		effect, fields string
		kept           bool
		note           string
	}{
		{"Allow", `"Principal":{"AWS":"arn:aws-cn:iam::111111111111:root"}`, true, ""},
		{"Allow", `"Principal":"*","Condition":{"ArnLike":{"aws:SourceArn":"arn:aws-cn:sns:*:111111111111:*"}}`, true, ""},
		{"Allow", `"Principal":{"AWS":["111111111111","333333333333"]}`, false, "allows 333333333333"},
		{"Allow", `"Principal":{"AWS":333333333333}`, false, "allows 333333333333"},
		{"Allow", `"Principal":"*","Condition":{"ArnLike":{"aws:SourceArn":"arn:aws-cn:sns:*:333333333333:t"}}`, false, "allows 333333333333"},
		{"Allow", `"Principal":{"AWS":"arn:aws-cn:iam::111111111111:role/manager"}`, false, "111111111111:role/manager"},
		{"Allow", `"Principal":{"Service":"events.amazonaws.com"}`, false, "allows events.amazonaws.com"},
		{"Deny", `"NotPrincipal":{"AWS":"333333333333"}`, true, "is kept"},
		{"Deny", `"Principal":"*","Condition":{"ArnNotEquals":{"aws:PrincipalArn":"arn:aws-cn:iam::111111111111:role/app"}}`, true, "to every caller"},
		{"Deny", `"Principal":"*","Condition":{"ArnNotEquals":{"aws:SourceArn":"arn:aws-cn:sns:*:111111111111:t"}}`, true, "to every caller"},
		{"Deny", `"NotPrincipal":{"AWS":"arn:aws-cn:iam::111111111111:role/manager"}`, true, "names need review"},
		{"Deny", `"Principal":"*","Condition":{"Bool":{"aws:SecureTransport":"false"}}`, true, ""},
		{"Deny", `"Principal":"*","Condition":{"NotIpAddress":{"aws:SourceIp":"10.0.0.0/8"}}`, true, ""},
		{"Deny", `"Principal":"*","Condition":{"StringNotEquals":{"aws:PrincipalOrgID":"o-1"}}`, false, "cannot enforce"},
	} {
		tr := translator{account: project}
		got := tr.policy("queue", owner, `{"Statement":{"Effect":"`+c.effect+`","Action":"sqs:*","Resource":"`+owner.String()+`",`+c.fields+"}}")
		notes := strings.Join(tr.omitted, "\n")
		if strings.Contains(got, `"arn:aws:sqs::`+project+":q-"+source+`"`) != c.kept || strings.Count(got, source) > 1 ||
			!strings.Contains(notes, c.note) || (notes == "") != (c.note == "") {
			t.Errorf("%s %s became %q, with the notes %q", c.effect, c.fields, got, notes)
		}
	}
}
