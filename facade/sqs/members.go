package sqs

import (
	"encoding/json"

	"dms/facade/strictjson"
)

// Requests with the bodies of messages are read by strictjson, which goes over them once. For them encoding/json took a tenth of
// all the time that sending takes.

// storedDepth is how deeply the body or the attributes of a message from the REST API may nest.
const storedDepth = 1000

// member is a field of a JSON object, and where its value goes, or a function that reads it.
type member struct {
	name string
	to   any
}

// readMembers reads an object. Unknown fields are skipped.
func readMembers(r *strictjson.Reader, all ...member) error {
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].name
	}
	return r.Object("the object", names, func(i int) (err error) {
		switch to := all[i].to.(type) {
		case *string:
			*to, err = r.Text(names[i])
		case func() error:
			err = to()
		case *json.RawMessage:
			*to, _, err = r.Raw(storedDepth)
		default:
			var raw []byte
			if raw, _, err = r.Raw(storedDepth); err == nil {
				err = json.Unmarshal(raw, to)
			}
		}
		return err
	})
}

func (in *SendInput) read(r *strictjson.Reader) error {
	return readMembers(r,
		member{"QueueUrl", &in.QueueURL}, member{"Id", &in.ID}, member{"MessageBody", &in.MessageBody}, member{"DelaySeconds", &in.DelaySeconds},
		member{"MessageAttributes", &in.MessageAttributes}, member{"MessageSystemAttributes", &in.MessageSystemAttributes},
		member{"MessageGroupId", &in.MessageGroupID}, member{"MessageDeduplicationId", &in.DeduplicationID})
}

func (in *SendBatch) read(r *strictjson.Reader) error {
	return readMembers(r, member{"QueueUrl", &in.QueueURL}, member{"Entries", func() error {
		return r.Array("Entries", func(int) error {
			in.Entries = append(in.Entries, SendInput{})
			return in.Entries[len(in.Entries)-1].read(r)
		})
	}})
}
