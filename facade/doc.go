// Package facade assembles the HTTP API of a node from the packages below it: the request path that all protocols share
// (middleware and service), and an adapter for each protocol (rest, aws and keystone). Package console serves the web console.
package facade
