// Package service has the queue operations that several protocols offer: sending, delivering, purging and deleting. Each applies
// its checks and writes its audit details once, for all protocols. It imports no protocol package.
package service
