package sqs

// STSVersion is the Version parameter of requests to AWS STS, which shares the Query protocol.
const STSVersion = "2011-06-15"

// namespaceOf returns the XML namespace of responses. SQS serves every version that belongs to no other service.
func namespaceOf(version string) string {
	if version == STSVersion {
		return "https://sts.amazonaws.com/doc/2011-06-15/"
	}
	return namespace
}
