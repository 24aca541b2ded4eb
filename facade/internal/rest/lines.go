package rest

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"mime"
	"net/http"
	"strings"
	"unicode/utf8"

	"dms/facade/internal/gate"
	"dms/facade/strictjson"
	"dms/mapping/dms"
)

// maxLinesStored limits the messages of one request together. Escapes can make them several times as large as their lines.
const maxLinesStored = 2 * dms.MaxBulkBytes

var byteOrderMark = []byte("\uFEFF")

// lineBatch is a parsed body of lines.
type lineBatch struct {
	messages    []dms.Message
	invalidUTF8 int // lines in which bytes were replaced
}

// sendLines sends each line of the body as a message. Log shippers read only the status, so one failed message fails the request.
func (a *messageAPI) sendLines(c *gate.Call) error {
	key, err := idempotencyKey(c.Request.Header)
	if err != nil {
		return err
	}
	batch, err := parseLines(c.Body, isJSONLines(c.Request.Header.Get("Content-Type")))
	if err != nil {
		return err
	}
	if len(batch.messages) > 0 {
		sent, err := a.ops.Send(c, dms.Send{Messages: batch.messages, Key: key})
		if err != nil {
			return err
		}
		for _, s := range sent {
			if s.Err != nil {
				return s.Err
			}
		}
	}
	return c.JSON(http.StatusCreated, struct {
		Stored      int `json:"stored"`
		InvalidUTF8 int `json:"invalid_utf8"`
	}{len(batch.messages), batch.invalidUTF8})
}

// isJSONLines reports whether a content type declares JSON. Every other type means text, because shippers often leave the default
// of their HTTP library.
func isJSONLines(contentType string) bool {
	mediaType, _, _ := mime.ParseMediaType(contentType) // the type is returned even if a parameter is malformed
	_, subtype, _ := strings.Cut(mediaType, "/")
	switch strings.TrimPrefix(subtype, "x-") {
	case "ndjson", "json", "jsonl", "jsonlines", "json-lines":
		return true
	}
	return strings.HasSuffix(subtype, "+json")
}

// parseLines returns a message for each line that is not empty.
func parseLines(body []byte, asJSON bool) (lineBatch, error) {
	if err := checkIsText(body); err != nil {
		return lineBatch{}, err
	}
	var batch lineBatch
	number, stored := 0, 0
	for line := range bytes.Lines(body) {
		number++
		line = bytes.TrimRight(line, "\r\n")
		line = bytes.TrimPrefix(line, byteOrderMark) // RFC 5424 puts one before each message
		if asJSON {
			line = bytes.Trim(line, " \t\r")
		}
		if len(line) == 0 {
			continue
		}
		if len(batch.messages) == dms.MaxBulkSend {
			return lineBatch{}, dms.Errorf(dms.BadRequest, "the request body must have at most %d lines; split the request", dms.MaxBulkSend)
		}
		if len(line) > dms.MaxMessageSize {
			return lineBatch{}, lineTooLarge(number, len(line))
		}
		var attributes []byte
		if !utf8.Valid(line) { // a shipper would retry a rejected batch forever
			attributes = append(base64.StdEncoding.AppendEncode([]byte(`{"original_base64":"`), line), `"}`...)
			line = bytes.ToValidUTF8(line, []byte("\uFFFD"))
			batch.invalidUTF8++
		}
		value, err := lineValue(line, asJSON)
		if err != nil {
			return lineBatch{}, dms.Errorf(dms.BadMessageJSON, "line %d is not one JSON value: %v; send other lines as text/plain", number, err)
		}
		size := len(value) + len(attributes)
		if size > dms.MaxMessageSize {
			return lineBatch{}, lineTooLarge(number, size)
		}
		if stored += size; stored > maxLinesStored {
			return lineBatch{}, dms.Errorf(dms.MessageTooBig, "the lines have more than %d bytes as JSON; split the request", maxLinesStored)
		}
		batch.messages = append(batch.messages, dms.Message{Payload: payload(value, attributes, "", nil)})
	}
	return batch, nil
}

func lineTooLarge(number, size int) error {
	return dms.Errorf(dms.MessageTooBig, "line %d makes a message of at least %d bytes, more than the limit of %d", number, size, dms.MaxMessageSize)
}

// checkIsText rejects the files that would be stored as garbage. They begin with a signature and a NUL byte, which log lines lack.
func checkIsText(body []byte) error {
	start := string(body[:min(len(body), 10)])
	switch {
	case !strings.Contains(start, "\x00"):
	case strings.HasPrefix(start, "\x1f\x8b"):
		return dms.Errorf(dms.BadEncoding, "the request body is gzip data: set Content-Encoding: gzip")
	case strings.HasPrefix(start, "\xff\xfe") || strings.HasPrefix(start, "\xfe\xff"):
		return dms.Errorf(dms.BadEncoding, "the request body is UTF-16: convert it to UTF-8")
	}
	return nil
}

// lineValue returns the body of a line's message, as JSON.
func lineValue(line []byte, asJSON bool) ([]byte, error) {
	if asJSON {
		r := strictjson.NewReader(line)
		if _, _, err := r.Raw(maxValueDepth); err != nil {
			return nil, err
		}
		return line, r.End()
	}
	var quoted bytes.Buffer
	encoder := json.NewEncoder(&quoted)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(string(line))
	return bytes.TrimSuffix(quoted.Bytes(), []byte("\n")), err
}
