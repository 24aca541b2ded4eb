package policy

import (
	"strings"
	"testing"
)

func TestStatementsWithoutEffectAreReported(t *testing.T) {
	const toPartner, send = `'Principal':{'AWS':'PARTNER'},`, `'Action':'sqs:SendMessage'`
	const fromTopics = `'Principal':{'Service':'sns.amazonaws.com'},` + send
	for rest, want := range map[string]string{
		toPartner + send: "",
		toPartner + `'Action':['sqs:SendMessage','sqs:SendMessageBatch']`: "",
		`'Principal':{'AWS':'OWNER'},'Action':'sqs:DeleteQueue'`:          "",
		fromTopics: "",
		fromTopics + `,'Condition':{'ArnEquals':{'aws:SourceArn':'arn:aws:sns:*:OWNER:t'}}`: "",

		toPartner + `'Action':'sqs:SendMesage'`:                                                     `grants nothing: "sqs:SendMesage" is not an action`,
		toPartner + `'Action':['sqs:SendMesage','sqs:GetQueueUrl']`:                                 `without effect: "sqs:SendMesage" is not an action`,
		toPartner + `'Action':'sqs:SendMessageBatch'`:                                               "is not an action",
		toPartner + `'Action':'sns:Publish'`:                                                        "no action on a queue",
		toPartner + `'Action':'sqs:PurgeQueue'`:                                                     "can only be granted",
		toPartner + send + `,'Resource':'${queue_arn}'`:                                             "variable",
		toPartner + send + `,'Resource':'arn:aws:sqs:*:THIRD:q'`:                                    "Resource does not match this queue, which is arn:aws:sqs::" + owner + ":q",
		toPartner + send + `,'Conditions':{}`:                                                       `"Conditions" is unknown`,
		`'Principal':'*',` + send:                                                                   "names no account",
		`'Principal':{'Service':'s3.amazonaws.com'},` + send:                                        "no service of its Principal",
		`'Principal':'*',` + send + `,'Condition':{'StringEquals':{'aws:PrincipalOrgID':'o-1'}}`:    "aws:PrincipalOrgID",
		toPartner + send + `,'Condition':{'ArnEquals':{'aws:SourceArn':'arn:aws:sns:*:PARTNER:t'}}`: "have no aws:SourceArn",
		fromTopics + `,'Condition':{'ArnLike':{'aws:SourceArn':'arn:aws:sns:*:t'}}`:                 "six parts",
	} {
		got := strings.Join(compile("q", `{'Effect':'Allow',`+rest+`}`).Ineffective(), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", rest, got, want)
		}
	}
}

// The request is a delivery from the owner's topic "events", at 13:00 UTC on 31 January 2009, which is Unix time 1233406800.
func TestConditionOperators(t *testing.T) {
	for condition, holds := range map[string]bool{
		`'ArnLike':{'aws:SourceArn':'arn:aws:sns:*:*:ev*'}`:              true,
		`'ArnEquals':{'aws:SourceArn':'arn:*:*:us-east-?:OWNER:*'}`:      true,
		`'ArnLike':{'aws:SourceArn':'*'}`:                                true,
		`'ArnLike':{'aws:SourceArn':'arn:aws:sns:*:events'}`:             false,
		`'ArnLike':{'aws:SourceArn':'arn:aws:sns:*'}`:                    false,
		`'ArnLike':{'aws:SourceArn':'arn:aws:sns:*:OWNER:Events'}`:       false,
		`'ArnNotLike':{'aws:SourceArn':'arn:aws:*:events'}`:              true,
		`'StringLike':{'aws:SourceArn':'arn:aws:sns:*:events'}`:          true,
		`'StringEquals':{'aws:SourceArn':'arn:aws:sns:*:OWNER:events'}`:  false,
		`'StringNotEquals':{'aws:SourceAccount':['THIRD','OWNER']}`:      false,
		`'ForAllValues:StringEquals':{'aws:PrincipalAccount':'THIRD'}`:   true,
		`'ForAnyValue:StringNotEquals':{'aws:PrincipalAccount':'THIRD'}`: false,
		`'DateEquals':{'aws:CurrentTime':'2009-01-31T14:00:00+01:00'}`:   true,
		`'DateEquals':{'aws:CurrentTime':1233406800}`:                    true,
		`'DateGreaterThan':{'aws:EpochTime':'2009-01'}`:                  true,
		`'DateLessThan':{'aws:CurrentTime':'2009'}`:                      false,
		`'DateLessThan':{'aws:CurrentTime':'2009-01-31T13:00:00.5Z'}`:    true,
		`'NumericLessThanEquals':{'aws:EpochTime':'1233406800'}`:         true,
		`'NumericNotEquals':{'aws:EpochTime':1233406800}`:                false,
		`'NumericGreaterThanIfExists':{'aws:EpochTime':'1233406799.5'}`:  true,
	} {
		p := compile("q", `{'Effect':'Deny','Principal':'*','Action':'*','Condition':{`+condition+`}}`)
		if err := p.Check(nil); err != nil || p.Evaluate(new(from(owner, "topic:events"))).Allowed == holds {
			t.Errorf("%s: want that it holds: %t; %v", condition, holds, err)
		}
	}
}
