package dnswire

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"
)

const (
	question = "\x03www\x07example\x03com\x00\x00\x01\x00\x01"
	address  = "\xc0\x0c\x00\x01\x00\x01\x00\x00\x00\x3c\x00\x04\xc0\x00\x02\x50"
	nsData   = "\x00\x02\x00\x01\x00\x00\x00\x3c\x00\x02\xc0\x0c"
	soa      = "\xc0\x10\x00\x06\x00\x01\x00\x00\x00\x3c\x00\x00"
)

// response returns a message with one question, which body begins with.
func response(flags, answers, authorities uint16, body string) []byte {
	var msg []byte
	for _, field := range []uint16{7, flags, 1, answers, authorities, 0} {
		msg = binary.BigEndian.AppendUint16(msg, field)
	}
	return append(msg, body...)
}

func framed(messages ...[]byte) (stream []byte) {
	for _, msg := range messages {
		stream = append(binary.BigEndian.AppendUint16(stream, uint16(len(msg))), msg...)
	}
	return stream
}

func TestIsRecursive(t *testing.T) {
	for _, tt := range []struct {
		name string
		msg  []byte
		want bool
	}{
		{"resolved", response(0x8180, 1, 0, question+address), true},
		{"cached, without RD", response(0x8080, 1, 0, question+address), true},
		{"missing name", response(0x8183, 0, 1, question+soa), true},
		{"cached lack of data", response(0x8080, 0, 1, question+soa), true},
		{"lack of data without SOA", response(0x8180, 0, 0, question), true},
		{"compressed question", response(0x8180, 1, 0, "\x03com\xc0\x00\x00\x01\x00\x01"+address), true},
		{"referral to the root", response(0x8080, 0, 1, question+"\x00"+nsData), true},
		{"referral to a top-level domain", response(0x8080, 0, 1, question+"\xc0\x18"+nsData), true},
		{"referral from a zone", response(0x8080, 0, 1, question+"\xc0\x10"+nsData), false},
		{"truncated referral", response(0x8280, 0, 0, question), false},
		{"referral without RA", response(0x8100, 0, 1, question+"\xc0\x18"+nsData), false},
		{"own zone of a resolver", response(0x8580, 1, 0, question+address), false},
		{"server failure", response(0x8182, 0, 0, question), false},
		{"BADVERS", response(0x8180, 0, 0, question+"\x00\x00\x29\x04\xd0\x01\x00\x00\x00\x00\x00"), false},
		{"zone transfer", response(0x8080, 1, 0, "\x03com\x00\x00\xfc\x00\x01"+address), false},
		{"update", response(0xa880, 0, 0, question), false},
		{"notification", response(0xa080, 0, 0, question), false},
		{"query", response(0x0180, 0, 0, question), false},
	} {
		if got := IsRecursive(tt.msg); got != tt.want {
			t.Errorf("%s: IsRecursive = %v", tt.name, got)
		}
	}
}

// filter passes a stream through a Stream in pieces of one size.
func filter(query, stream []byte, size int) (got []byte) {
	var s Stream
	s.Begin(query)
	var held []byte
	for piece := range slices.Chunk(stream, size) {
		held = append(held, piece...)
		out, used, _ := s.Filter(held, int64(len(query)))
		got, held = append(got, out...), held[used:]
	}
	return got
}

func TestStreamRefusesPipelinedAndSplitResponses(t *testing.T) {
	own, refusal := response(0x8580, 1, 0, question+address), response(0x8105, 0, 0, question)
	short, long := response(0x8180, 1, 0, question+address), response(0x8180, 60, 0, question+strings.Repeat(address, 60))
	stream, want := framed(own, short, long, own, short), framed(own, refusal, refusal, own, refusal)
	for size := 1; size <= len(stream); size++ {
		if got := filter(framed(response(0x0100, 0, 0, question)), stream, size); !bytes.Equal(got, want) {
			t.Fatalf("in pieces of %d bytes:\ngot  %x\nwant %x", size, got, want)
		}
	}
}

func TestStreamHoldsNothingOfOtherProtocols(t *testing.T) {
	for client, server := range map[string]string{
		"":                          "SSH-2.0-server\r\n",
		"\x05\x01\x00":              "\x05\x00",
		"\x16\x03\x01 a long hello": "\x16\x03\x03\x04\xba\x02",
		"\x00\x0e an OpenVPN hi":    "\x00\x0e\x40\x01\x02",
	} {
		if got := filter([]byte(client), []byte(server), 1); string(got) != server {
			t.Errorf("after %q, the client gets %q of %q", client, got, server)
		}
	}
}

// TestStreamJoinsOpenConnections: a release that has no Stream can pass on a connection.
func TestStreamJoinsOpenConnections(t *testing.T) {
	recursive, refusal := framed(response(0x8180, 1, 0, question+address)), framed(response(0x8105, 0, 0, question))
	const short, record = "\x17\x03\x03\x00\x80", "\x00\x10\x03\x00\x80 encrypted bytes \xff\xff\xff"
	for server, want := range map[string]string{string(recursive): string(refusal), short: short, record: record} {
		if got, _, _ := new(Stream).Filter([]byte(server), 1000); string(got) != want {
			t.Errorf("for %q, the client gets %q", server, got)
		}
	}
}

func FuzzStream(f *testing.F) {
	f.Add(framed(response(0x8080, 0, 1, question+"\xc0\x10"+nsData), response(0x8180, 1, 0, question+address)))
	f.Fuzz(func(t *testing.T, stream []byte) {
		if got := filter(framed(make([]byte, HeaderSize)), stream, 7); len(got) > len(stream) {
			t.Errorf("%x has grown to %x", stream, got)
		}
	})
}
