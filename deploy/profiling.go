package deploy

import (
	"net/http"
	"net/http/pprof"
)

// serveProfiles adds Go's profiling endpoints. They reveal call stacks, but neither memory contents nor the command line.
func serveProfiles(mux *http.ServeMux) {
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
}
