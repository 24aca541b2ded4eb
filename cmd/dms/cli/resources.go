package cli

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strings"
)

// object is a request body, and record a response object, of operations that the client has no types for.
type (
	object = map[string]any
	record = map[string]json.RawMessage
)

func (s *session) showResponse(method, path string, body any) error {
	var response json.RawMessage
	if err := s.Call(s.cmd.Context(), method, path, body, &response); err != nil || response == nil {
		return err
	}
	return s.showDetails(response)
}

// records returns up to limit elements of a response's list field, following page cursors.
func (s *session) records(path string, query url.Values, field string, limit int) ([]record, error) {
	all := []record{}
	for {
		var response record
		if err := s.Call(s.cmd.Context(), http.MethodGet, strings.TrimSuffix(path+"?"+query.Encode(), "?"), nil, &response); err != nil {
			return nil, err
		}
		var page []record
		if err := json.Unmarshal(response[field], &page); err != nil {
			return nil, fmt.Errorf("decode %s: %w", field, err)
		}
		next := bodyOf(response["next"])
		if all = append(all, page...); next == "" || len(all) >= limit {
			return all[:min(len(all), limit)], nil
		}
		query.Set("cursor", next)
	}
}

func (s *session) showList(path, field string, columns ...string) error {
	all, err := s.records(path, url.Values{}, field, math.MaxInt)
	if err != nil {
		return err
	}
	return s.Show(all, tableOf(all, columns...))
}

func tableOf(records []record, columns ...string) [][]string {
	table := make([][]string, len(records)+1)
	for _, column := range columns {
		table[0] = append(table[0], strings.ToUpper(strings.ReplaceAll(column, "_", " ")))
		for i, r := range records {
			table[i+1] = append(table[i+1], cell(r, column))
		}
	}
	return table
}

func cell(r record, column string) string {
	var list []string
	if json.Unmarshal(r[column], &list) == nil {
		return strings.Join(list, ",")
	}
	return bodyOf(r[column])
}

// find returns the path and record of the one resource with this ID or name.
func (s *session) find(path, kind, name string) (string, record, error) {
	all, err := s.records(path, url.Values{}, kind+"s", math.MaxInt)
	if err != nil {
		return "", nil, err
	}
	var matches []record
	for _, r := range all {
		if cell(r, "id") == name {
			matches = []record{r}
			break
		}
		if name != "" && cell(r, "name") == name {
			matches = append(matches, r)
		}
	}
	switch len(matches) {
	case 0:
		return "", nil, fmt.Errorf("%s %q not found", kind, name)
	case 1:
		return path + "/" + cell(matches[0], "id"), matches[0], nil
	}
	return "", nil, fmt.Errorf("%d %ss are named %q; use the ID", len(matches), kind, name)
}

func decodeRecords[T any](all []record, err error) (decoded []T, _ error) {
	if err != nil {
		return nil, err
	}
	text, _ := json.Marshal(all) // it has been decoded
	if err := json.Unmarshal(text, &decoded); err != nil {
		return nil, fmt.Errorf("decode the response: %w", err)
	}
	return decoded, nil
}
