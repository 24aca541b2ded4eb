package facade

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"

	"dms/facade/aws"
	"dms/facade/middleware"
	"dms/facade/sns"
	"dms/facade/sqs"
	"dms/facade/sts"
	"dms/tenancy/base/errcode"

	"github.com/go-chi/chi/v5"
)

// routes returns every route of the API, except for the AWS endpoint and the console.
func (a *API) routes() []middleware.Route {
	document := middleware.Route{Method: http.MethodGet, Pattern: "/openapi.yaml", Public: true, MaxBody: middleware.NoBody, Handler: serveOpenAPI}
	return slices.Concat(a.rest.Routes(), a.keystone.Routes(), a.rest.AdminRoutes(), []middleware.Route{document})
}

func (a *API) newRouter() (*chi.Mux, error) {
	s, mux := a.service, chi.NewRouter()
	endpoint := &aws.Endpoint{Gate: s.Gate, Deps: s.Deps, SQS: sqs.New(s), SNS: sns.New(s), STS: sts.New(s)}
	mux.Use(sns.Certificates(s), endpoint.Middleware, ignoreExtraSlashes(mux))
	for _, rt := range a.routes() {
		var err error
		rt.Action, err = operationName(rt)
		if err := errors.Join(rt.Validate(), err); err != nil {
			return nil, err
		}
		h := s.Gate.Handler(rt)
		mux.Method(rt.Method, rt.Pattern, h)
		// HEAD is not served where GET receives messages, because the client would never see them.
		if rt.Method == http.MethodGet && rt.Class != middleware.Polls {
			mux.Method(http.MethodHead, rt.Pattern, h)
		}
	}
	mux.Handle("/console", s.Gate.ConsoleHandler(http.RedirectHandler("/console/", http.StatusMovedPermanently)))
	mux.Handle("/console/*", s.Gate.ConsoleHandler(s.Console))
	mux.NotFound(func(w http.ResponseWriter, r *http.Request) {
		middleware.WriteError(w, r, &errcode.Error{Code: errcode.NoSuchRoute})
	})
	mux.MethodNotAllowed(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Allow", strings.Join(allowedMethods(mux, r), ", "))
		middleware.WriteError(w, r, &errcode.Error{Code: errcode.MethodNotAllowed})
	})
	return mux, nil
}

// ignoreExtraSlashes accepts URLs with doubled or trailing slashes: if no route matches, it removes them. Only the router sees the
// changed path, because signatures cover the original.
func ignoreExtraSlashes(mux *chi.Mux) func(http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			path := routedPath(r)
			if (strings.HasSuffix(path, "/") || strings.Contains(path, "//")) && !mux.Match(chi.NewRouteContext(), r.Method, path) {
				chi.RouteContext(r.Context()).RoutePath = collapseSlashes(path)
			}
			next.ServeHTTP(w, r)
		})
	}
}

func collapseSlashes(path string) string {
	return "/" + strings.Join(strings.FieldsFunc(path, func(r rune) bool { return r == '/' }), "/")
}

// routedPath returns the path that the router matches. An escaped slash in it is not a separator.
func routedPath(r *http.Request) string {
	return cmp.Or(r.URL.RawPath, r.URL.Path)
}

func allowedMethods(mux *chi.Mux, r *http.Request) []string {
	path := cmp.Or(chi.RouteContext(r.Context()).RoutePath, routedPath(r))
	var methods []string
	for _, m := range []string{http.MethodDelete, http.MethodGet, http.MethodHead, http.MethodPatch, http.MethodPost, http.MethodPut} {
		if mux.Match(chi.NewRouteContext(), m, path) || mux.Match(chi.NewRouteContext(), m, routedPath(r)) {
			methods = append(methods, m)
		}
	}
	return methods
}
