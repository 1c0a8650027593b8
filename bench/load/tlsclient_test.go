package load

import (
	"errors"
	"testing"
	"time"
)

func TestSecureChecksItsSpec(t *testing.T) {
	good := ClientSpec{Addr: "127.0.0.1:1", Connections: 1, Exchange: Exchange{Answer: 1, HTTP: true}, TLS: &TLS{}}
	tests := []struct {
		name  string
		spoil func(*ClientSpec)
	}{
		{name: "no TLS", spoil: func(s *ClientSpec) { s.TLS = nil }},
		{name: "no HTTP", spoil: func(s *ClientSpec) { s.Exchange = Exchange{Request: 1, Answer: 1} }},
		{name: "long answers", spoil: func(s *ClientSpec) { s.Exchange.Answer = small + 1 }},
		{name: "holding", spoil: func(s *ClientSpec) { s.Hold = true }},
		{name: "no connections", spoil: func(s *ClientSpec) { s.Connections = 0 }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			spec := good
			tt.spoil(&spec)
			if _, err := NewTLSClient(spec); err == nil {
				t.Error("no error")
			}
		})
	}
	if _, err := NewTLSClient(good); err != nil {
		t.Error(err)
	}
}

// Only exchanges between begin and end count.
func TestTally(t *testing.T) {
	ty := newTally(2)
	ty.count(0, time.Hour, 1000)
	ty.fault(errWrong)
	ty.begin()
	if !ty.count(1, time.Millisecond, 7) {
		t.Error("no need for more in the middle of it")
	}
	ty.fault(errors.New("bad luck"))
	res := ty.end()
	if ty.count(1, time.Hour, 1000) {
		t.Error("more is wanted after the end")
	}
	ty.fault(errWrong)
	if res.Exchanges != 1 || res.Bytes != 7 || res.P99 > 2*time.Millisecond {
		t.Errorf("%+v", res)
	}
	if res.Errors != 1 || res.Wrong != 0 || res.Stalled != 1 {
		t.Errorf("%+v", res)
	}
	if again := ty.end(); again.Exchanges != 1 || again.Errors != 1 {
		t.Errorf("after the end: %+v", again)
	}
}
