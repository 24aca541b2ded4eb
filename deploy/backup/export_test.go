package backup

import "time"

// ReportAlways reports progress after every part, until the returned function is called.
func ReportAlways() (usual func()) {
	every := progressEvery
	progressEvery = 0
	return func() { progressEvery = every }
}

// Legacy returns a client that signs requests as earlier versions do.
func Legacy(c Client) *Client {
	c.legacy = true
	return &c
}

// Small makes small parts and files and short pauses, until the returned function is called.
func Small() (usual func()) {
	part, file, pause := maxPart, maxFile, takePause
	maxPart, maxFile, takePause = 64<<10, 16<<10, time.Millisecond
	return func() { maxPart, maxFile, takePause = part, file, pause }
}
