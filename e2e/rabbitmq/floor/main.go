// Command floor is one node of the least that an HTTP queue on JetStream must do for a send: a handler that publishes the request's
// body to the queue's stream, on an unmodified nats-server. It has DMS's durability and encrypts its routes like DMS, but it has no
// authentication, validation, limits or metrics. The command rabbitmq starts three of them on loopback.
//
//	PUT /QUEUE     creates a stream with three replicas
//	POST /QUEUE    stores each line of the body as a message
//	DELETE /QUEUE  deletes the stream
package main

import (
	"bytes"
	"errors"
	"flag"
	"io"
	"log"
	"net"
	"net/http"
	"runtime/debug"
	"strconv"
	"time"
	"uuid"

	"dms/deploy/keyring"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	maxBody = 2 << 20
	// gcPercent is what DMS sets while its heap is small.
	gcPercent = 400
)

func main() {
	host := flag.String("host", "127.0.0.1", "loopback address of this node")
	apiPort := flag.Int("api-port", 0, "port of the HTTP handler")
	routePort := flag.Int("route-port", 0, "port of the routes")
	routes := flag.String("routes", "", "URLs of all nodes' routes, separated by commas")
	data := flag.String("data", "", "data directory")
	keysDir := flag.String("keys", "", "directory with the cluster's keys")
	flag.Parse()
	debug.SetGCPercent(gcPercent)
	keys, err := keyring.Load(*keysDir)
	if err != nil {
		log.Fatal(err)
	}
	tlsConfig, pin := keys.RouteTLS()
	js, err := connect(&server.Options{
		ServerName: uuid.New().String(), Host: *host, Port: server.RANDOM_PORT, NoSigs: true, MaxPending: 256 << 20,
		JetStream: true, StoreDir: *data, SyncAlways: true, Routes: server.RoutesFromStr(*routes),
		Cluster: server.ClusterOpts{
			Name: "floor", Host: *host, Port: *routePort, Compression: server.CompressionOpts{Mode: server.CompressionOff},
			TLSConfig: tlsConfig, TLSTimeout: 15, TLSPinnedCerts: server.PinnedCertSet{pin: {}},
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	api := &http.Server{Addr: net.JoinHostPort(*host, strconv.Itoa(*apiPort)), Handler: handler(js), ReadHeaderTimeout: time.Minute}
	log.Fatal(api.ListenAndServe())
}

// connect starts a server, and connects to it within the process.
func connect(o *server.Options) (jetstream.JetStream, error) {
	s, err := server.NewServer(o)
	if err != nil {
		return nil, err
	}
	if s.Start(); !s.ReadyForConnections(time.Minute) {
		return nil, errors.New("nats-server did not start")
	}
	conn, err := nats.Connect("", nats.InProcessServer(s))
	if err != nil {
		return nil, err
	}
	return jetstream.New(conn, jetstream.WithPublishAsyncMaxPending(1<<16))
}

func handler(js jetstream.JetStream) http.Handler {
	mux := http.NewServeMux()
	handle := func(method string, do func(r *http.Request, queue string) error) {
		mux.HandleFunc(method+" /{queue}", func(w http.ResponseWriter, r *http.Request) {
			if err := do(r, r.PathValue("queue")); err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			}
		})
	}
	handle(http.MethodPut, func(r *http.Request, queue string) error {
		_, err := js.CreateStream(r.Context(), jetstream.StreamConfig{Name: queue, Storage: jetstream.FileStorage, Replicas: 3})
		return err
	})
	handle(http.MethodDelete, func(r *http.Request, queue string) error { return js.DeleteStream(r.Context(), queue) })
	handle(http.MethodPost, func(r *http.Request, queue string) error { return publish(js, r, queue) })
	return mux
}

// publish returns when all messages are stored. Each has an ID, without which a retry would not be safe.
func publish(js jetstream.JetStream, r *http.Request, subject string) error {
	body := make([]byte, min(max(r.ContentLength, 0), maxBody))
	if _, err := io.ReadFull(r.Body, body); err != nil {
		return err
	}
	var acks []jetstream.PubAckFuture
	for line := range bytes.Lines(body) {
		ack, err := js.PublishAsync(subject, line, jetstream.WithMsgID(uuid.New().String()))
		if err != nil {
			return err
		}
		acks = append(acks, ack)
	}
	for _, ack := range acks {
		select {
		case <-ack.Ok():
		case err := <-ack.Err():
			return err
		case <-r.Context().Done():
			return r.Context().Err()
		}
	}
	return nil
}
