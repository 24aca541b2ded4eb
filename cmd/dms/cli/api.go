package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

func newAPI() *cobra.Command {
	var file string
	cmd := call("api METHOD PATH [JSON]", "Send an authenticated request to the REST API", func(s *session, args []string) error {
		if s.format == "table" {
			s.format = "json"
		}
		switch method := strings.ToUpper(args[0]); {
		case !strings.HasPrefix(args[1], "/"):
			return Usage(`PATH must start with "/", such as /queues or /admin/v1/cluster`)
		case len(args) == 3 && file != "":
			return Usage("--file cannot be combined with a JSON argument")
		case len(args) == 3 && args[2] != "-":
			return s.showResponse(method, args[1], json.RawMessage(args[2]))
		case len(args) == 3 || file != "":
			return s.sendFile(method, args[1], cmp.Or(file, "-"))
		default:
			return s.showResponse(method, args[1], nil)
		}
	}, "dms api GET /quotas", `dms api POST /queues '{"name":"orders"}'`)
	cmd.Long = `Send an authenticated request and print the JSON response. PATH is relative to
/v2/PROJECT_ID, unless it starts with /admin/.`
	cmd.Flags().StringVar(&file, "file", "", "read the request body from this `file` (- for standard input)")
	return cmd
}

// sendFile is showResponse with the JSON in a file as the body.
func (s *session) sendFile(method, path, file string) error {
	body, err := s.readJSON(file)
	if err != nil {
		return err
	}
	return s.showResponse(method, path, body)
}

// readJSON reads a file, or standard input, and names the line of a syntax error.
func (s *session) readJSON(file string) (json.RawMessage, error) {
	text, err := interruptible(s.cmd.Context(), func() (string, error) { return readFile(file, s.cmd.InOrStdin()) })
	if err != nil {
		return nil, fmt.Errorf("file %s: %w", file, err)
	}
	var body json.RawMessage
	if e, ok := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(text), &body)); ok {
		return nil, fmt.Errorf("file %s: line %d: invalid JSON: %w", file, 1+strings.Count(text[:max(e.Offset-1, 0)], "\n"), e)
	}
	return body, nil
}

func newToken() *cobra.Command {
	return call("token", "Print a token for the X-Auth-Token header", func(s *session, _ []string) error {
		token, err := s.token(s.cmd.Context())
		if err != nil {
			return err
		}
		if token == "" {
			return errors.New("no credential: set DMS_ACCESS_KEY and DMS_SECRET_KEY, or DMS_TOKEN_FILE")
		}
		return s.Show(object{"token": token}, [][]string{{token}})
	}, "dms token --profile production")
}
