package schema

import (
	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// headerUndelayed marks a message that is exempt from the delay of its FIFO queue.
const headerUndelayed = "Dms-Undelayed"

// PutOrigin writes the origin of a message that is moved in from another system to its headers.
func PutOrigin(h nats.Header, o domain.Origin) {
	if o.Due {
		h[headerUndelayed] = []string{"1"}
	}
	if o.FailedIn != "" {
		h[headerDeadFrom] = []string{o.FailedIn}
	}
}

// Undelayed reports whether a message is exempt from the delay of its FIFO queue.
func Undelayed(m jsclient.Message) bool { return len(m.Header[headerUndelayed]) > 0 }
