package dms

import (
	"encoding/base64"
	"strings"

	"dms/tenancy/textfile"
)

// CheckNewSecret rejects a signing secret that a file or a template has corrupted. Secrets are never shown, so the owner could not
// find out why no signature verifies. It does not apply to a secret that is already stored.
func CheckNewSecret(field, secret string) error {
	const prefix = "whsec_"
	switch trimmed := textfile.Trim(secret); {
	case secret != "" && trimmed == "":
		return Errorf(BadManageBody, "%s contains only whitespace", field)
	case textfile.HasVariable(trimmed):
		return Errorf(BadManageBody, "%s contains a template variable, which DMS does not expand: replace it with its value", field)
	case !strings.Contains(strings.ReplaceAll(secret, "\x00", ""), prefix): // UTF-16 has NULs between its letters
		return nil
	}
	// Base64 has no underscore, so text before the prefix also fails.
	key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.TrimPrefix(secret, prefix), "=\r\n"))
	if err != nil || len(key) == 0 {
		return Errorf(BadManageBody, `%s contains %q, but is not that prefix followed by standard base64: `+
			`remove quotes and spaces, and write "+" and "/" for "-" and "_"`, field, prefix)
	}
	return nil
}
