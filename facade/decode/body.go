package decode

import (
	"errors"
	"fmt"
	"strings"

	"dms/facade/strictjson"
	"dms/tenancy/base/errcode"
)

// Fields lists the fields that an object may have, each with the function that reads its value. The function is not called for
// null, which counts as absent.
type Fields []struct {
	Name string
	Read func(r *strictjson.Reader, name string) error
}

// Body parses a body that is one JSON object. Nullable fields are read even if they are null.
func Body(body []byte, m Fields, nullable ...string) error {
	r := strictjson.NewReader(body)
	r.Nullable = nullable
	if err := m.Read(r, "the request body"); err != nil {
		return err
	}
	return r.End()
}

// Read reads an object. Errors name fields by their path, such as auth.scope.project.
func (m Fields) Read(r *strictjson.Reader, what string) error {
	path := what + "."
	if strings.Contains(what, " ") { // a description such as "a group"
		path = ""
	}
	names := make([]string, len(m))
	for i := range m {
		names[i] = m[i].Name
	}
	return r.Object(what, names, func(i int) error { return m[i].Read(r, path+names[i]) })
}

// BodyError adds the operation's code to a parse error: notJSON for a syntax error, or unsupported for JSON that the operation
// does not accept. It also names the array element that caused the error.
func BodyError(err error, notJSON, unsupported errcode.Code) error {
	var coded errcode.Error
	if e, ok := errors.AsType[*strictjson.Error](err); ok {
		coded = errcode.Error{Code: unsupported, Message: e.Text}
		if e.Syntax {
			coded.Code = notJSON
		}
	} else if e, ok := errors.AsType[*errcode.Error](err); ok {
		coded = *e
	} else {
		return err
	}
	coded.At = elementOf(err)
	return &coded
}

// ManageError is BodyError for management operations.
func ManageError(err error) error {
	return BodyError(err, errcode.BadManageBody, errcode.BadManageBody)
}

// elementOf names the array element that caused an error, or returns "" if there is none.
func elementOf(err error) string {
	var elements []string
	for {
		e, ok := errors.AsType[*strictjson.ElementError](err)
		if !ok {
			return strings.Join(elements, ": ")
		}
		element := fmt.Sprintf("element %d of %s", e.Index+1, e.Array)
		if e.Array == "message" || e.Array == "messages" {
			element = errcode.MessageAt(e.Index)
		}
		elements, err = append(elements, element), e.Err
	}
}
