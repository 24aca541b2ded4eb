// Package ports declares what the API needs from the rest of the service.
package ports
