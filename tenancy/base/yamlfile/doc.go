// Package yamlfile parses the YAML files that DMS reads: definitions, the server configuration and CLI profiles.
//
// It rejects the syntax that silently changes a value, such as the tag in "filter: ! has(body.test)". It also bounds the YAML
// library, which has no limits of its own that a caller could set, and whose cost grows with the product of two parts of a file:
//
//   - A %TAG directive is compared with all earlier ones, and its prefix is copied into every node that uses it.
//   - The end of each nested block visits all pending comments.
//   - Each open bracket can make the library move its whole queue of tokens.
//
// Scan therefore reads the text once before the library does. It rejects directives, limits the nesting, and counts the values,
// so that the caller knows the cost of Parse in advance.
package yamlfile
