package facade

// Published returns the HTTP status and the error code with which the API reports an error.
func Published(err error) (status int, code string) {
	row, _ := newErrorTable().lookup(err)
	return row.status, row.text()
}
