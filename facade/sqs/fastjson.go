package sqs

import (
	"encoding/json"
	"errors"

	"dms/facade/jsonstring"
	"dms/facade/strictjson"
)

// Every consumed message passes through the response to ReceiveMessage and a request to delete it. This file handles both without
// reflection, with the same results as encoding/json.

// marshal is json.Marshal for a response.
func marshal(response any) ([]byte, error) {
	if received, ok := response.(ReceivedMessages); ok && len(received.Messages) > 0 {
		return marshalReceived(received.Messages)
	}
	return json.Marshal(response)
}

func marshalReceived(all []ReceivedMessage) (out []byte, err error) {
	size := 0
	for _, m := range all {
		size += len(m.Body) + len(m.Body)/8 + len(m.ReceiptHandle) + 256 // with room for escapes and the short fields
	}
	out = append(make([]byte, 0, size), `{"Messages":[`...)
	for i, m := range all {
		if i > 0 {
			out = append(out, ',')
		}
		out = jsonstring.AppendHTMLSafe(append(out, `{"MessageId":`...), m.MessageID)
		out = jsonstring.AppendHTMLSafe(append(out, `,"ReceiptHandle":`...), m.ReceiptHandle)
		out = jsonstring.AppendHTMLSafe(append(out, `,"MD5OfBody":`...), m.MD5OfBody)
		out = jsonstring.AppendHTMLSafe(append(out, `,"Body":`...), m.Body)
		if out, err = appendMap(out, `,"Attributes":`, m.Attributes); err != nil {
			return nil, err
		}
		if m.MD5OfMessageAttributes != "" {
			out = jsonstring.AppendHTMLSafe(append(out, `,"MD5OfMessageAttributes":`...), m.MD5OfMessageAttributes)
		}
		if out, err = appendMap(out, `,"MessageAttributes":`, m.MessageAttributes); err != nil {
			return nil, err
		}
		out = append(out, '}')
	}
	return append(out, "]}"...), nil
}

// appendMap appends a field unless its map is empty.
func appendMap[V any](out []byte, field string, all map[string]V) ([]byte, error) {
	if len(all) == 0 {
		return out, nil
	}
	text, err := json.Marshal(all)
	return append(append(out, field...), text...), err
}

// unmarshal is json.Unmarshal for a request, into a zero value. It leaves errors and unusual requests, such as those with unknown,
// repeated or differently capitalized fields, to encoding/json.
func unmarshal(text []byte, into any) error {
	r := strictjson.NewReader(text)
	switch into := into.(type) {
	case *HandleInput:
		if in, err := readHandle(r); err == nil && r.End() == nil {
			*into = in
			return nil
		}
	case *BatchInput[HandleInput]:
		if in, err := readHandles(r); err == nil && r.End() == nil {
			*into = in
			return nil
		}
	}
	return json.Unmarshal(text, into)
}

var errNotObject = errors.New("the value is not an object")

func readHandle(r *strictjson.Reader) (in HandleInput, err error) {
	if r.Kind() != strictjson.Object { // the reader would accept an empty array
		return in, errNotObject
	}
	names, fields := [...]string{"QueueUrl", "Id", "ReceiptHandle"}, [...]*string{&in.QueueURL, &in.ID, &in.ReceiptHandle}
	err = r.Object("the entry", names[:], func(i int) (err error) {
		*fields[i], err = r.Text(names[i])
		return err
	})
	return in, err
}

func readHandles(r *strictjson.Reader) (in BatchInput[HandleInput], err error) {
	err = readMembers(r, member{"QueueUrl", &in.QueueURL}, member{"Entries", func() error {
		in.Entries = make([]HandleInput, 0, maxEntries)
		return r.Array("Entries", func(int) error {
			entry, err := readHandle(r)
			in.Entries = append(in.Entries, entry)
			return err
		})
	}})
	return in, err
}
