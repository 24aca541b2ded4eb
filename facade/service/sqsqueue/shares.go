package sqsqueue

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"dms/tenancy/base/errcode"
)

// A Share is one statement that sharing adds to a policy. A statement that differs from it in anything but spelling was written by
// hand, and is never changed.
type Share struct {
	Account string
	Use     string // "" if Topic is set
	Topic   string // the name of the account's topic that may deliver to the queue
}

// The uses for which a queue or a topic can be shared.
const (
	UseSend      = "send"
	UseReceive   = "receive"
	UsePublish   = "publish"
	UseSubscribe = "subscribe"
)

// Stored statements are recognized by these actions, so the lists must not change.
var sharedActions = map[string][]string{
	UseSend:      {"sqs:SendMessage", "sqs:GetQueueUrl", "sqs:GetQueueAttributes"},
	UseReceive:   {"sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:ChangeMessageVisibility", "sqs:GetQueueUrl", "sqs:GetQueueAttributes"},
	UsePublish:   {"sns:Publish"},
	UseSubscribe: {"sns:Subscribe"},
}

// Name returns the Sid of the statement, which has only letters and digits.
func (s Share) Name() string {
	if s.Topic != "" {
		digest := sha256.Sum256([]byte(s.Topic))
		return fmt.Sprintf("Share%sTopic%x", s.Account, digest[:6])
	}
	return "Share" + s.Account + strings.ToUpper(s.Use[:1]) + s.Use[1:]
}

func (s Share) statement() json.RawMessage {
	st := statement{Sid: s.Name(), Effect: "Allow", Resource: "*"}
	if s.Topic == "" {
		st.Principal, st.Action = map[string]string{"AWS": "arn:aws:iam::" + s.Account + ":root"}, oneOrAll(sharedActions[s.Use])
	} else {
		st.Principal, st.Action = map[string]string{"Service": "sns.amazonaws.com"}, "sqs:SendMessage"
		st.Condition = map[string]map[string]string{"ArnEquals": {"aws:SourceArn": "arn:aws:sns:*:" + s.Account + ":" + s.Topic}}
	}
	text, _ := Marshal(st) // strings cannot fail
	return text
}

func (s Share) is(raw json.RawMessage) bool { return SamePolicy(string(raw), string(s.statement())) }

// shareOf returns the share with an account that a statement is.
func shareOf(raw json.RawMessage, account string) (Share, bool) {
	var st struct {
		Sid       string
		Condition struct{ ArnEquals map[string]string }
	}
	if json.Unmarshal(raw, &st) != nil {
		return Share{}, false
	}
	s := Share{Account: account, Use: strings.ToLower(strings.TrimPrefix(st.Sid, "Share"+account))}
	if sharedActions[s.Use] == nil {
		source := st.Condition.ArnEquals["aws:SourceArn"]
		s.Use, s.Topic = "", source[strings.LastIndexByte(source, ':')+1:]
	}
	return s, s.Use+s.Topic != "" && s.is(raw)
}

// AddShares returns a policy, which may be "", with the statements of the shares, and the names of those that it lacked.
func AddShares(text string, shares []Share) (next string, added []string, _ error) {
	p, err := parsePolicy(cmp.Or(text, `{"Version":"2012-10-17"}`))
	if err != nil {
		return "", nil, errcode.Errorf(errcode.BadManageBody, "the stored policy is not valid JSON: replace or delete it first")
	}
	for _, s := range shares {
		switch {
		case slices.ContainsFunc(p.statements, s.is):
		case p.find(s.Name()) >= 0:
			return "", nil, errcode.Errorf(errcode.BadManageBody, "statement %q of the policy was edited by hand: rename or remove it first", s.Name())
		default:
			p.statements, added = append(p.statements, s.statement()), append(added, s.Name())
		}
	}
	if len(added) == 0 {
		return text, nil, nil
	}
	next, err = p.text()
	return next, added, err
}

// RemoveShares returns a policy without the shares with an account that ends selects, and their names. The policy is "" if no
// statement is left.
func RemoveShares(text, account string, ends func(Share) bool) (next string, removed []string, err error) {
	p, _ := parsePolicy(text) // a policy that cannot be read has no share
	p.statements = slices.DeleteFunc(p.statements, func(raw json.RawMessage) bool {
		s, ok := shareOf(raw, account)
		if ok = ok && ends(s); ok {
			removed = append(removed, s.Name())
		}
		return ok
	})
	switch {
	case len(removed) == 0:
		return text, nil, nil
	case len(p.statements) == 0:
		return "", removed, nil
	}
	next, err = p.text()
	return next, removed, err
}
