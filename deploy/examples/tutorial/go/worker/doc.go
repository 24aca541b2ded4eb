// Command worker processes the tutorial's queue. Its arguments are the image formats that it supports.
package main
