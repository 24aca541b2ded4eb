package sqs

import "net/url"

// The Version parameters of the services that share the Query protocol with SQS.
const (
	STSVersion = "2011-06-15"
	SNSVersion = "2010-03-31"
)

// Form returns the parameters of a Query request, for services whose lists Decode cannot read.
func (r Request) Form() url.Values { return r.form }

// namespaceOf returns the XML namespace of responses. SQS serves every version that belongs to no other service.
func namespaceOf(version string) string {
	switch version {
	case SNSVersion:
		return "http://sns.amazonaws.com/doc/2010-03-31/"
	case STSVersion:
		return "https://sts.amazonaws.com/doc/2011-06-15/"
	}
	return namespace
}
