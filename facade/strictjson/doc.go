// Package strictjson reads untrusted JSON. It accepts one value in UTF-8. The names of fields
// must be exact and known, and each may occur once. Values that the caller reads raw are
// not copied.
package strictjson
