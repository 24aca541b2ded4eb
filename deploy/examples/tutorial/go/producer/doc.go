// Command producer sends the file names in its arguments to the tutorial's queue.
package main
