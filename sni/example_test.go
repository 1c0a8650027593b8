package sni_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"net"

	"github.com/weirlb/weir/sni"
)

func ExampleParse() {
	client, conn := net.Pipe()
	defer conn.Close()
	go tls.Client(client, &tls.Config{ServerName: "db.example.com", NextProtos: []string{"postgresql"}}).Handshake()

	var received []byte // a proxy sends these bytes to the server that it chooses
	buffer := make([]byte, 1024)
	for {
		n, err := conn.Read(buffer)
		if err != nil {
			log.Fatal(err)
		}
		received = append(received, buffer[:n]...)
		hello, err := sni.Parse(received)
		if errors.Is(err, sni.ErrShort) {
			continue
		}
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(string(hello.ServerName), hello.HasALPN("postgresql"))
		return
	}
	// Output: db.example.com true
}

func ExampleTable() {
	var b sni.Builder[string]
	err := errors.Join(
		b.Add(sni.Exact, "db.example.com", "database"),
		b.Add(sni.Wildcard, "*.example.com", "web"),
	)
	if err != nil {
		log.Fatal(err)
	}
	table := b.Build()
	fmt.Println(table.First([]byte("db.example.com")))
	fmt.Println(table.First([]byte("shop.example.com")))
	// Output:
	// database true
	// web true
}
