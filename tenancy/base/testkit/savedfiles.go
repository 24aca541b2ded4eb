package testkit

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// SavedFiles returns a text as editors and shells save it, and files that have lost it. The keys describe the files.
func SavedFiles(text string) (intact, broken map[string]string) {
	encode := func(order binary.AppendByteOrder, text string) string {
		var data []byte
		for _, unit := range utf16.Encode([]rune(text)) {
			data = order.AppendUint16(data, unit)
		}
		return string(data)
	}
	text = strings.TrimSpace(text)
	windows := strings.ReplaceAll(text+"\n", "\n", "\r\n")
	powerShell := encode(binary.LittleEndian, "\ufeff"+windows)
	intact = map[string]string{
		"no final line break": text, "LF": text + "\n", "CRLF": windows, "BOM": "\ufeff" + windows, "two BOMs": "\ufeff\ufeff" + text,
		"UTF-16LE": powerShell, "UTF-16BE": encode(binary.BigEndian, "\ufeff"+text), "Ctrl-Z": windows + "\x1a",
		"trailing spaces": strings.ReplaceAll(windows, "\r", " \r"), "blank lines": "\n" + text + "\n  \n\t\n",
		"indented": "  " + strings.ReplaceAll(text, "\n", "\n  "), "no-break space": text + "\u00a0",
	}
	broken = map[string]string{
		"empty": "", "whitespace": " \r\n", "only a BOM": "\ufeff", "empty UTF-16": "\xff\xfe\r\x00\n\x00", "binary": "\x80\x81\x00\x82",
		"UTF-16 without a BOM": powerShell[2:], "truncated UTF-16": powerShell[:len(powerShell)-5],
		"envsubst": "${THE_VALUE_OF_THIS_FILE_IN_PRODUCTION}\n", "Helm": "{{ .Values.production.valueOfThisFile }}\n", "Go template": "<no value>",
		"cmd.exe": "%THE_VALUE_OF_THIS_FILE_IN_PRODUCTION% \r\n",
	}
	return intact, broken
}
