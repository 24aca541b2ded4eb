package aws

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dms/facade/sqs"
	"dms/tenancy/base/testkit"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// The permissions test in package node reads this table, and fails for an action that it does not call.
func TestAWSActionTable(t *testing.T) {
	var lines []string
	for version, actions := range newActionTable() {
		service := map[string]string{sqsVersion: "sqs", sqs.SNSVersion: "sns", sqs.STSVersion: "sts"}[version]
		for name, action := range actions {
			needs := action.needs.String()
			if action.anyKey {
				needs = "caller"
			}
			if action.login {
				needs = "public"
			}
			lines = append(lines, fmt.Sprintf("%-34s %s\n", service+":"+name, needs))
		}
	}
	slices.Sort(lines)
	testkit.Golden(t, "testdata/actions.golden", strings.Join(lines, ""), *update)
}
