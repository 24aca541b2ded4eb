package migrate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"

	"github.com/aws/aws-sdk-go-v2/aws/arn"
)

var (
	// accountNumber matches an account in an ARN, as a string or number of its own, or in a resource of 2008. It does not match in a name.
	accountNumber = regexp.MustCompile(`:\d{12}:|"\d{12}"|"/\d{12}/|\b\d{12}\s*[,\]}]`)
	// awsName matches an ARN or a service principal, and portable those that mean the same in DMS.
	awsName  = regexp.MustCompile(`arn:aws[\w-]*:[^"]*|[\w.-]+\.amazonaws\.com`)
	portable = regexp.MustCompile(`^(arn:aws:(sqs|sns|\*):.*|arn:aws:iam::\d+:root|(sqs|sns)\.amazonaws\.com)$`)
)

// rewrite replaces the partition and account of the source with those of the project. DMS ignores regions.
func (t *translator) rewrite(text string, owner arn.ARN) string {
	text = strings.ReplaceAll(text, `"arn:`+owner.Partition+":", `"arn:aws:`)
	return accountNumber.ReplaceAllStringFunc(text, func(match string) string { return strings.Replace(match, owner.AccountID, t.account, 1) })
}

// policy translates an access policy. It drops an Allow that names a party outside the project, because the same name could mean
// another party in DMS. It keeps such a Deny, which then errs towards denying. It lists both.
func (t *translator) policy(object string, owner arn.ARN, text string) string {
	var p struct {
		Version   string `json:",omitempty"`
		ID        string `json:"Id,omitempty"`
		Statement json.RawMessage
	}
	if json.Unmarshal([]byte(t.rewrite(text, owner)), &p) != nil {
		t.omit("%s: Policy, which is not a JSON policy", object)
		return ""
	}
	var statements, kept []json.RawMessage
	if len(p.Statement) > 0 && json.Unmarshal(p.Statement, &statements) != nil {
		statements = []json.RawMessage{p.Statement} // a single statement needs no list
	}
	source := policy.Source{Account: t.account, Name: owner.Resource}
	if owner.Service == "sns" {
		source.Name = domain.TopicPrefix + source.Name
	}
	for i, raw := range statements {
		var st struct{ Sid, Effect string }
		_ = json.Unmarshal(raw, &st) // a malformed statement counts as an Allow, unless Check rejects it
		source.Text = `{"Statement":` + string(raw) + "}"
		compiled, name := policy.Compile(source), fmt.Sprintf("%s: Policy statement %q", object, cmp.Or(st.Sid, fmt.Sprint("#", i+1)))
		others := strings.ReplaceAll(t.outsiders(string(raw)), t.account, owner.AccountID) // as the source names them
		denied := ""
		if st.Effect == "Deny" {
			denied = t.deniedToAll(compiled, string(raw), others != "")
		}
		switch err := compiled.Check(nil); {
		case err != nil:
			t.omit("%s, a Deny that DMS cannot enforce: %v", name, errors.Unwrap(err))
		case denied != "":
			kept = append(kept, raw)
			t.omit("%s is kept, and will deny %s to every caller of the project; %s", name, denied, remedy(others))
		case others == "":
			kept = append(kept, raw)
		case st.Effect == "Deny":
			kept = append(kept, raw)
			t.omit("%s is kept, but its names need review: %s", name, others)
		default:
			t.omit("%s, which allows %s", name, others)
		}
	}
	if len(kept) == 0 {
		return ""
	}
	p.Statement, _ = json.Marshal(kept) // they have been decoded
	translated, _ := json.Marshal(p)
	return string(translated)
}

// outsiders returns the other accounts, IAM identities and AWS services that a rewritten statement names.
func (t *translator) outsiders(statement string) string {
	var found []string
	for _, match := range accountNumber.FindAllString(statement, -1) {
		if account := strings.Trim(match, ":\"/,]} \t\r\n"); account != t.account {
			found = append(found, account)
		}
	}
	found = append(found, slices.DeleteFunc(awsName.FindAllString(statement, -1), portable.MatchString)...)
	slices.Sort(found)
	return strings.Join(slices.Compact(found), ", ")
}

// situational matches the condition keys whose values differ between the requests of one caller.
var situational = regexp.MustCompile(`(?i)"(aws:(SourceIp|CurrentTime|EpochTime)|sns:(Protocol|Endpoint))"`)

// deniedToAll lists the actions that the only statement of a policy denies to every role of the project. It ignores management
// actions unless the statement names outsiders, because denying those to all is a common safeguard.
func (t *translator) deniedToAll(p *policy.Policy, statement string, namesOutsiders bool) string {
	if situational.MatchString(statement) {
		return ""
	}
	actions := []policy.Action{policy.Send, policy.Receive, policy.Settle}
	if namesOutsiders {
		actions = append(actions, policy.Describe, policy.Update, policy.Delete, policy.Action{Queue: "PurgeQueue", Topic: "SetTopicAttributes"})
	}
	var denied []string
	for _, action := range actions {
		allowed := func(role tenancy.Role) bool {
			arns := []string{policy.UserARN(t.account, "any"), policy.RoleARN(t.account, string(role))}
			return p.Evaluate(&policy.Request{Action: action, Account: t.account, ARNs: arns, Secure: true, Time: time.Now()}).Allowed
		}
		name := p.ActionName(action)
		if !slices.ContainsFunc(projectRoles, allowed) && !slices.Contains(denied, name) {
			denied = append(denied, name)
		}
	}
	return strings.Join(denied, ", ")
}

var projectRoles = []tenancy.Role{tenancy.Viewer, tenancy.Producer, tenancy.Consumer, tenancy.Manager}

// remedy says how to correct a Deny that applies to every caller, given the outsiders that it names.
func remedy(outsiders string) string {
	if outsiders == "" {
		return "exempt a role or access key, unless that is intended"
	}
	return "DMS has no " + outsiders + ", so exempt a role or access key of the project instead"
}
