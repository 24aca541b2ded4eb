package aws_test

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dms/facade/aws"
	"dms/facade/sns"
	"dms/facade/sqs"
	"dms/facade/sts"
	"dms/tenancy/base/testkit"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// The permissions test in e2e/api reads this table, and fails for an action that it does not call.
func TestAWSActionTable(t *testing.T) {
	var lines []string
	for _, api := range []aws.API{sqs.New(nil), sns.New(nil), sts.New(nil)} {
		for name, action := range api.Actions {
			needs := action.Needs.String()
			if action.AnyKey {
				needs = "caller"
			}
			if action.Login {
				needs = "public"
			}
			if v := action.Variant; v != nil {
				needs += fmt.Sprintf("; as %s: %s", v.Operation, v.Needs)
			}
			lines = append(lines, fmt.Sprintf("%-34s %s\n", strings.ToLower(api.Name)+":"+name, needs))
		}
	}
	slices.Sort(lines)
	testkit.Golden(t, "testdata/actions.golden", strings.Join(lines, ""), *update)
}
