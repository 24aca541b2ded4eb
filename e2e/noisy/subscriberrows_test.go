package noisy

import (
	"fmt"
	"net/http"
)

func (n *tenant) subscribeURL(topic, url string, more ...string) request {
	return n.sns("Subscribe", append(more, "TopicArn", topic, "Protocol", "http", "Endpoint", url)...)
}

func subscriberRows() []row {
	const section = "SNS: "
	return []row{
		{name: "SNS endpoint and retries", limits: in("SNS", "HTTP `Endpoint`", "`DeliveryPolicy`"), noise: func(n *tenant) {
			topic, url := n.createTopic("t"), n.endpoint(func(http.ResponseWriter, *http.Request) {})+"/"
			n.limit(2048, func(size int) request { return n.subscribeURL(topic, url+letters(size-len(url))) })
			for format, most := range map[string]int{`"minDelayTarget":1,"numRetries":%d`: 100, `"numRetries":1,"minDelayTarget":%d`: 3600} {
				n.limit(most, func(value int) request {
					return n.subscribeURL(topic, fmt.Sprint(url, value), "Attributes.entry.1.key", "DeliveryPolicy",
						"Attributes.entry.1.value", fmt.Sprintf(`{"healthyRetryPolicy":{`+format+`}}`, value))
				})
			}
		}},
		limitRow("SNS confirmations", section+"Confirmation requests of a project on a node", func(n *tenant) {
			url := n.endpoint(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
			n.throttle(8, n.subscribeURL(n.createTopic("t"), url))
		}),
	}
}
