package definitions

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
)

// visibleURL returns a URL for a plan, without the parts that usually hold a secret: the credentials and the values of the query.
// Those that differ from a previous URL, which can be "", are marked.
func visibleURL(text, previous string) string {
	u, err := url.Parse(text)
	if err != nil {
		return "an invalid URL"
	}
	old, err := url.Parse(cmp.Or(previous, text))
	if err != nil {
		old = u
	}
	mask := func(same bool) string {
		if same {
			return "HIDDEN"
		}
		return "CHANGED"
	}
	visible := url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path, RawPath: u.RawPath}
	if u.User != nil {
		visible.User = url.User(mask(u.User.String() == old.User.String()))
	}
	var query []string
	oldQuery := strings.Split(old.RawQuery, "&")
	for parameter := range strings.SplitSeq(u.RawQuery, "&") {
		if name, value, _ := strings.Cut(parameter, "="); strings.Trim(value, "=") != "" {
			query = append(query, name+"="+mask(slices.Contains(oldQuery, parameter)))
		} else if parameter != "" { // possibly a token without a name
			query = append(query, mask(slices.Contains(oldQuery, parameter)))
		}
	}
	visible.RawQuery = strings.Join(query, "&")
	return visible.String()
}
