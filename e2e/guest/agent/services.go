package main

import (
	"io"
	"net/http"
	"time"

	"dms/deploy/devidp"
	"dms/tenancy"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// serve writes a token to the file "token", and the webhook's requests to "webhook".
func serve() error {
	buckets := s3mem.New()
	if err := buckets.CreateBucket("backups"); err != nil {
		return err
	}
	member := devidp.Membership{Project: "8f14e45fceea167a5a36dedd4bea2543", Name: "first", Roles: []tenancy.Role{tenancy.Manager}}
	provider, err := devidp.New(devidp.Options{
		Development: true, Issuer: "https://services.test/oidc", Dir: ".",
		Users: []devidp.User{{Name: "user", Password: "user", Projects: []devidp.Membership{member}}},
	})
	if err != nil {
		return err
	}
	token, err := provider.MintAccess("user", member.Project, 12*time.Hour)
	if err != nil {
		return err
	}
	record("token", token)
	mux := http.NewServeMux()
	mux.Handle("/", gofakes3.New(buckets).Server())
	mux.Handle("/oidc/", provider)
	mux.HandleFunc("/webhook", func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		record("webhook", string(body))
	})
	return http.ListenAndServeTLS(":443", "services.crt", "services.key", mux) // the guest has no network device
}
