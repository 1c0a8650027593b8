package server_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server"
)

// This example balances TCP connections inside another program.
func Example() {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "hello") }))
	defer app.Close()

	cfg, err := config.Parse("weir.yaml", fmt.Appendf(nil, `
admin: {address: "127.0.0.1:0"}
listen:
  app: {address: "127.0.0.1:0", servers: [%q]}
`, app.Listener.Addr()))
	if err != nil {
		log.Fatal(err)
	}
	state, err := os.MkdirTemp("", "weir-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(state)

	s := server.New(server.Options{Config: cfg, StateDir: state, LogHandler: slog.DiscardHandler})
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		<-s.Ready()
		printPage("http://" + s.State().Entrypoints[0].Address)
	}()
	if err := s.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: hello
}

func printPage(url string) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}} // Run waits for open connections
	response, err := client.Get(url)
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()
	if _, err := io.Copy(os.Stdout, response.Body); err != nil {
		log.Fatal(err)
	}
}
