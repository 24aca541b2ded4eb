// Package upgrade migrates the data of earlier releases, and keeps a node from running beside a release that is too old.
package upgrade
