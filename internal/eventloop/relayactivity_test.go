package eventloop

import "testing"

func TestEndingOfResponses(t *testing.T) {
	const record = "\x17\x03\x03\x00\x20ciphertext"
	for name, tt := range map[string]struct {
		chunks []string // "" = spliced
		want   Ending
	}{
		"PostgreSQL, idle":        {[]string{"C\x00\x00\x00\x0bCOMMIT\x00Z\x00\x00\x00\x05I"}, Complete},
		"PostgreSQL, transaction": {[]string{"Z\x00\x00\x00\x05T"}, Unfinished},
		"PostgreSQL, failed":      {[]string{"Z\x00\x00\x00\x05E"}, Unfinished},
		"PostgreSQL, notice":      {[]string{"Z\x00\x00\x00\x05I", "N\x00\x00\x00\x0cMstart\x00\x00"}, Unrecognized},
		"spliced":                 {[]string{"Z\x00\x00\x00\x05I", ""}, Unrecognized},
		"MySQL, EOF":              {[]string{"row\x05\x00\x00\x05\xfe\x01\x00\x02\x00"}, Complete},
		"MySQL, EOF, transaction": {[]string{"row\x05\x00\x00\x05\xfe\x00\x00\x03\x00"}, Unfinished},
		"MySQL, EOF, cursor":      {[]string{"row\x05\x00\x00\x05\xfe\x00\x00\x42\x00"}, Unfinished},
		"MySQL, final OK":         {[]string{"row\x07\x00\x00\x04\xfe\x00\x00\x02\x00\x01\x00"}, Complete},
		"MySQL, more results":     {[]string{"row\x07\x00\x00\x04\xfe\x00\x00\x0a\x00\x00\x00"}, Unfinished},
		"MySQL, OK with a text":   {[]string{"\x0a\x00\x00\x01\x00\x01\x01\x02\x00\x00\x00\x02ok"}, Complete},
		"MySQL, BEGIN":            {[]string{"\x07\x00\x00\x01\x00\x00\x00\x03\x00\x00\x00"}, Unfinished},
		"TLS in pieces":           {[]string{"S", record, "more ciphertext", ""}, Encrypted},
		"plaintext like TLS":      {[]string{record, "Z\x00\x00\x00\x05T"}, Unfinished},
	} {
		f := Copier{watches: true}
		for _, chunk := range tt.chunks {
			f.watch([]byte(chunk))
		}
		if f.ending != tt.want {
			t.Errorf("%s: got %d, want %d", name, f.ending, tt.want)
		}
	}
}
