package webhook

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strconv"
	"time"
)

// secretPrefix marks a secret whose key follows in base64.
const secretPrefix = "whsec_"

// Sign returns the Webhook-Signature header of Standard Webhooks: "v1," and the base64 HMAC-SHA-256 of id.timestamp.body, keyed with the
// secret's bytes. A whsec_BASE64 secret adds a second signature after a space, keyed with the decoded value. Receivers accept any matching
// signature, so either reading of the secret verifies.
func Sign(secret []byte, id, timestamp string, body []byte) string {
	header := signature(secret, id, timestamp, body)
	if key, ok := decodeSecret(secret); ok {
		header += " " + signature(key, id, timestamp, body)
	}
	return header
}

// setSignature sets the three headers of Standard Webhooks.
func setSignature(h http.Header, secret []byte, id string, now time.Time, body []byte) {
	at := strconv.FormatInt(now.Unix(), 10)
	h.Set("Webhook-Id", id)
	h.Set("Webhook-Timestamp", at)
	h.Set("Webhook-Signature", Sign(secret, id, at, body))
}

func signature(key []byte, id, timestamp string, body []byte) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(id + "." + timestamp + "."))
	mac.Write(body)
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// decodeSecret returns the key in a whsec_ secret. Padding is optional.
func decodeSecret(secret []byte) (key []byte, ok bool) {
	encoded, ok := bytes.CutPrefix(secret, []byte(secretPrefix))
	if !ok {
		return nil, false
	}
	key, err := base64.RawStdEncoding.AppendDecode(nil, bytes.TrimRight(encoded, "=\r\n"))
	return key, err == nil && len(key) > 0
}
