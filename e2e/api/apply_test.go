package api

// These helpers apply definitions files.

func (a twoAPIs) apply(file string) {
	a.Helper()
	a.applyAndPrune(file, "")
}

// applyAndPrune repeats the request while objects remain, as clients must: a request starts changes for only a few seconds.
func (a twoAPIs) applyAndPrune(file, prune string) {
	a.Helper()
	a.await("the remaining objects", func() any {
		var result struct {
			Prune     string
			Remaining int
		}
		path := "/definitions"
		if prune != "" {
			path += "?delete_messages=true&prune=" + prune
		}
		a.rest.Must(200, "POST", path, file, &result)
		prune = result.Prune
		return result.Remaining
	}, 0)
}

// converge applies a file with pruning, and checks that it and its export leave nothing to do.
func (a twoAPIs) converge(file string) {
	a.Helper()
	var plan struct {
		Prune   string
		Changes []struct{ Action string }
	}
	a.rest.Must(200, "POST", "/definitions?dry_run=true&prune=plan", file, &plan)
	a.applyAndPrune(file, plan.Prune)
	for _, again := range []string{file, a.body("/definitions")} {
		a.rest.Must(200, "POST", "/definitions?dry_run=true", again, &plan)
		for _, c := range plan.Changes {
			a.equal("action for "+again, c.Action, "unchanged")
		}
	}
}
