// Package keystone serves the part of Keystone, the identity API of OpenStack, that clients call to sign in before they use queues.
// The service has one domain, which has no meaning, so it accepts every domain name.
package keystone
