// Package wronginput sends wrong input to every REST, SQS and SNS operation, and compares the statuses and error codes with a golden
// file. Clients branch on them, so a difference is a change of the API.
//
// testdata/requests.txt has a valid request for each operation. The test derives the wrong ones from it, by spoiling one value at a
// time. To see how a release differs from the golden file:
//
//	go test ./wronginput -release FULL_COMMIT_HASH
package wronginput
