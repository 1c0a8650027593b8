package main

import (
	"bytes"
	"encoding/base64"
	"os"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// windowsFile writes ASCII text as Windows PowerShell does: in UTF-16 with a byte order mark and CRLF.
func windowsFile(t *testing.T, text string) string {
	t.Helper()
	data := []byte{0xff, 0xfe}
	for _, c := range []byte(strings.ReplaceAll(text, "\n", "\r\n")) {
		data = append(data, c, 0)
	}
	return writeFile(t, "utf-16", string(data))
}

func TestCredentialsInUTF16(t *testing.T) {
	convert := func(file string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return windowsFile(t, string(text))
	}
	ca := weirtest.CA(t)
	cert := ca.Client("ada")
	a := credentials{
		tokenFile: windowsFile(t, "secret\n"),
		caFile:    convert(ca.File), certFile: convert(cert.CertFile), keyFile: convert(cert.KeyFile),
	}
	o, err := a.load()
	if err != nil {
		t.Fatal(err)
	}
	if o.Token != "secret" {
		t.Errorf("token %q", o.Token)
	}
	if !o.TLS.RootCAs.Equal(ca.Pool()) || !bytes.Equal(o.TLS.Certificates[0].Certificate[0], cert.TLS.Certificate[0]) {
		t.Error("the certificates differ from those in the files")
	}
}

func TestClusterKeyInUTF16(t *testing.T) {
	want := []byte("hushhushhushhush")
	got, err := readKey(nil, windowsFile(t, "# the new key\n"+base64.StdEncoding.EncodeToString(want)+"\n"))
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("key %q, %v", got, err)
	}
}
