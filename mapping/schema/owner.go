package schema

import "strings"

// Owner is the stored owner of a queue or group, as "ID/NAME". With the ID, a copy that any release restores under new IDs has no
// owner, so that pruning leaves it alone.
type Owner string

// NewOwner returns the stored form of a name, which can be "".
func NewOwner[ID ~string](id ID, name string) Owner {
	if name == "" {
		return ""
	}
	return Owner(string(id) + "/" + name)
}

// Of returns the owner's name if it was stored for this ID, and otherwise "".
func (o Owner) Of(id string) string {
	if name, ok := strings.CutPrefix(string(o), id+"/"); ok {
		return name
	}
	return ""
}
