package schema

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"

	"github.com/google/go-cmp/cmp"
)

func wantCode(t *testing.T, err error, want errcode.Code) {
	t.Helper()
	if !errors.Is(err, &errcode.Error{Code: want}) {
		t.Errorf("it is refused with %v, want %s", err, want)
	}
}

func groupNamed(id domain.GroupID, name string) Group {
	return Group{ID: id, Name: name, Created: epoch.UnixMilli()}
}

func TestGroupsAreAddedAllOrNone(t *testing.T) {
	a, b, c := groupNamed("g-a", "a"), groupNamed("g-b", "b"), groupNamed("g-c", "c")
	used := a
	used.Used, used.MessageTags = true, []string{"x"}
	for name, row := range map[string]struct {
		have, add, want []Group
		limit           int
		code            errcode.Code
	}{
		"into an empty record":     {nil, []Group{a, b}, []Group{a, b}, 3, ""},
		"up to the limit":          {[]Group{a}, []Group{b, c}, []Group{a, b, c}, 3, ""},
		"beyond the limit":         {[]Group{a}, []Group{b, c}, []Group{a}, 2, errcode.TooManyGroups},
		"more than there may be":   {nil, []Group{a, b, c}, nil, 2, errcode.TooManyGroups},
		"no groups":                {[]Group{a}, nil, []Group{a}, 3, ""},
		"a name that is there":     {[]Group{a}, []Group{b, groupNamed("g-x", "a")}, []Group{a}, 9, errcode.GroupExists},
		"one name twice":           {nil, []Group{a, groupNamed("g-x", "a")}, nil, 9, errcode.GroupExists},
		"names apart by case only": {[]Group{a}, []Group{groupNamed("g-x", "A")}, []Group{a, groupNamed("g-x", "A")}, 9, ""},
		"once more":                {[]Group{a, b}, []Group{a, b}, []Group{a, b}, 2, ""},
		"once more, used by now":   {[]Group{used}, []Group{a}, []Group{used}, 1, ""},
		"the rest of an attempt":   {[]Group{a}, []Group{a, b}, []Group{a, b}, 2, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := &Record{Groups: row.have}
			err := r.AddGroupsWithin(row.add, tenancy.Limits{GroupsPerQueue: row.limit})
			if row.code == "" && err != nil || row.code != "" && !errors.Is(err, &errcode.Error{Code: row.code}) {
				t.Errorf("error is %v, want code %q", err, row.code)
			}
			if d := cmp.Diff(row.want, r.Groups); d != "" {
				t.Errorf("groups (-want +got):\n%s", d)
			}
		})
	}
}

func TestAGroupIsRemovedOnce(t *testing.T) {
	r := &Record{Groups: []Group{groupNamed("g-a", "a"), groupNamed("g-b", "b")}}
	if err := r.RemoveGroup("g-a"); err != nil {
		t.Fatal(err)
	}
	wantCode(t, r.RemoveGroup("g-a"), errcode.GroupNotFound)
	if r.Find("g-a") != nil || r.Find("g-b") == nil {
		t.Errorf("groups are %+v, want g-b alone", r.Groups)
	}
	if err := r.AddGroupsWithin([]Group{groupNamed("g-c", "a")}, tenancy.Limits{GroupsPerQueue: 2}); err != nil {
		t.Errorf("the name of a removed group is not free: %v", err)
	}
}

func TestFirstConsumeLocksTagFilter(t *testing.T) {
	type consume struct {
		labels []string
		match  domain.Match
	}
	none, one, oneAll := consume{}, consume{[]string{"a"}, domain.AnyTag}, consume{[]string{"a"}, domain.AllTags}
	anyTwo, allTwo := consume{[]string{"a", "b"}, domain.AnyTag}, consume{[]string{"a", "b"}, domain.AllTags}
	for name, row := range map[string]struct {
		first, second consume
		refused       bool
	}{
		"none, none":                  {none, none, false},
		"none, none but all of it":    {none, consume{nil, domain.AllTags}, false},
		"none, an empty list":         {none, consume{[]string{}, domain.AnyTag}, false},
		"none, one":                   {none, one, true},
		"one, none":                   {one, none, true},
		"one, one":                    {one, one, false},
		"any of one, all of one":      {one, oneAll, false},
		"all of one, any of one":      {oneAll, one, false},
		"one, another":                {one, consume{[]string{"b"}, domain.AnyTag}, true},
		"one, in capitals":            {one, consume{[]string{"A"}, domain.AnyTag}, true},
		"one, two":                    {one, anyTwo, true},
		"two, one":                    {anyTwo, one, true},
		"any of two, any of two":      {anyTwo, anyTwo, false},
		"all of two, all of two":      {allTwo, allTwo, false},
		"any of two, all of two":      {anyTwo, allTwo, true},
		"all of two, any of two":      {allTwo, anyTwo, true},
		"two, two of which one other": {anyTwo, consume{[]string{"a", "c"}, domain.AnyTag}, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := &Record{Groups: []Group{groupNamed("g-o", "other"), groupNamed("g-a", "a")}}
			if err := r.LockTags("g-a", row.first.labels, row.first.match); err != nil {
				t.Fatalf("first consume: %v", err)
			}
			if r.Groups[0].Used || !r.Groups[1].Used {
				t.Errorf("groups are %+v, want the second one used", r.Groups)
			}
			first := r.Groups[1]
			err := r.LockTags("g-a", row.second.labels, row.second.match)
			if row.refused {
				wantCode(t, err, errcode.ConsumeFailed)
			} else if err != nil {
				t.Errorf("second consume: %v", err)
			}
			if d := cmp.Diff(first, r.Groups[1]); d != "" {
				t.Errorf("the second consume changed the group (-want +got):\n%s", d)
			}
		})
	}
	wantCode(t, (&Record{}).LockTags("g-a", nil, domain.AnyTag), errcode.GroupNotFound)
}

func numberedTags(from, to int) (tags []domain.Tag) {
	for i := from; i <= to; i++ {
		tags = append(tags, domain.Tag{Key: fmt.Sprintf("k%d", i), Value: "v"})
	}
	return tags
}

func TestTagsArePutInOrderUpToTheirLimit(t *testing.T) {
	for name, row := range map[string]struct {
		have, put, want []domain.Tag
		code            errcode.Code
	}{
		"new ones":             {nil, []domain.Tag{{Key: "b", Value: "1"}, {Key: "a", Value: "2"}}, []domain.Tag{{Key: "b", Value: "1"}, {Key: "a", Value: "2"}}, ""},
		"a new value":          {[]domain.Tag{{Key: "b", Value: "1"}, {Key: "a", Value: "2"}}, []domain.Tag{{Key: "b"}}, []domain.Tag{{Key: "b"}, {Key: "a", Value: "2"}}, ""},
		"keys differ by case":  {[]domain.Tag{{Key: "a", Value: "1"}}, []domain.Tag{{Key: "A", Value: "2"}}, []domain.Tag{{Key: "a", Value: "1"}, {Key: "A", Value: "2"}}, ""},
		"none":                 {numberedTags(1, 1), nil, numberedTags(1, 1), ""},
		"the most":             {numberedTags(1, 9), numberedTags(10, 10), numberedTags(1, 10), ""},
		"the most, once more":  {numberedTags(1, 10), numberedTags(1, 10), numberedTags(1, 10), ""},
		"more than there may":  {numberedTags(1, 10), numberedTags(11, 11), nil, errcode.TooManyTags},
		"too many at one time": {nil, numberedTags(1, 11), nil, errcode.TooManyTags},
	} {
		t.Run(name, func(t *testing.T) {
			r := &Record{}
			if err := r.PutTagsUpTo(row.have, domain.MaxTags); err != nil {
				t.Fatal(err)
			}
			err := r.PutTagsUpTo(row.put, domain.MaxTags)
			if row.code != "" {
				wantCode(t, err, row.code) // callers discard the modified record after an error
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if d := cmp.Diff(row.want, r.AllTags()); d != "" {
				t.Errorf("tags (-want +got):\n%s", d)
			}
		})
	}
}

func TestTagsAreRemovedByKeyOrByKeyAndValue(t *testing.T) {
	one, two := "1", "2"
	for name, row := range map[string]struct {
		remove  []domain.TagRemoval
		removed int
		want    []domain.Tag
	}{
		"by key":           {[]domain.TagRemoval{{Key: "a"}}, 1, []domain.Tag{{Key: "b", Value: "2"}}},
		"by its value":     {[]domain.TagRemoval{{Key: "a", Value: &one}}, 1, []domain.Tag{{Key: "b", Value: "2"}}},
		"by another value": {[]domain.TagRemoval{{Key: "a", Value: &two}}, 0, []domain.Tag{{Key: "a", Value: "1"}, {Key: "b", Value: "2"}}},
		"by another key":   {[]domain.TagRemoval{{Key: "A"}, {Key: "c"}}, 0, []domain.Tag{{Key: "a", Value: "1"}, {Key: "b", Value: "2"}}},
		"all":              {[]domain.TagRemoval{{Key: "b"}, {Key: "a", Value: &one}}, 2, []domain.Tag{}},
		"one twice":        {[]domain.TagRemoval{{Key: "a"}, {Key: "a"}}, 1, []domain.Tag{{Key: "b", Value: "2"}}},
	} {
		t.Run(name, func(t *testing.T) {
			r := &Record{Tags: []tagRecord{{Key: "a", Value: "1"}, {Key: "b", Value: "2"}}}
			if got := r.RemoveTags(row.remove); got != row.removed {
				t.Errorf("removed %d, want %d", got, row.removed)
			}
			if d := cmp.Diff(row.want, r.AllTags()); d != "" {
				t.Errorf("tags (-want +got):\n%s", d)
			}
		})
	}
}

func TestRecordFormatIsStable(t *testing.T) {
	r := &Record{
		Groups: []Group{
			{ID: groupA, Name: "a", Created: 1},
			{ID: groupB, Name: "b", Created: 2, Used: true, MessageTags: []string{"x", "y"}, Match: domain.AllTags},
		},
		Tags: []tagRecord{{Key: "k", Value: ""}, {Key: "größe", Value: "<&>"}},
	}
	stored := asJSON(t, r)
	var back Record
	if err := json.Unmarshal(stored, &back); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(r, &back); d != "" {
		t.Errorf("record (-want +got):\n%s", d)
	}
	// The literal JSON pins the on-disk format.
	want := `{"groups":[{"id":"` + string(groupA) + `","name":"a","created":1},` +
		`{"id":"` + string(groupB) + `","name":"b","created":2,"used":true,"labels":["x","y"],"match":1}],` +
		`"tags":[{"k":"k","v":""},{"k":"größe","v":"\u003c\u0026\u003e"}]}`
	if d := cmp.Diff(want, string(stored)); d != "" {
		t.Errorf("stored record (-want +got):\n%s", d)
	}
	if got := string(asJSON(t, &Record{})); got != "{}" {
		t.Errorf("an empty record is %s", got)
	}
}

func TestNewGroupsHaveUniqueIDs(t *testing.T) {
	a, b := NewGroup("a", epoch), NewGroup("a", epoch)
	if a.ID == b.ID {
		t.Errorf("two groups have the id %s", a.ID)
	}
	if _, err := domain.ParseGroupID(string(a.ID)); err != nil || a.Name != "a" || a.Created != epoch.UnixMilli() || a.Used {
		t.Errorf("new group is %+v (%v)", a, err)
	}
}
