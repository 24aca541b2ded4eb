// Package apierror maps the service's errors to the HTTP statuses, codes and messages that clients see.
package apierror
