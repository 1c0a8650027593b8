package health

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net"
)

// The size of an NTP message, and the offsets of its fields (RFC 5905, section 7.3).
const (
	ntpSize      = 48
	ntpReference = 12
	ntpOrigin    = 24
	ntpTransmit  = 40
)

func newNTP(t target, p Params) (Prober, error) {
	t, err := newDatagramTarget(t, p.ProxyProtocol)
	return requestProber{t, ntpRequest, judgeNTP}, err
}

func ntpRequest(net.Conn) []byte {
	const version, client = 4, 3
	msg := make([]byte, ntpSize)
	msg[0] = version<<3 | client
	_, _ = rand.Read(msg[ntpTransmit:]) // never fails; the server only repeats this timestamp
	return msg
}

func judgeNTP(request, response []byte) error {
	const server, unsynchronized, maxStratum = 4, 3, 15
	if len(response) < ntpSize || response[0]&7 != server || !bytes.HasPrefix(response[ntpOrigin:], request[ntpTransmit:]) {
		return fmt.Errorf("%s is not the NTP response", quoted(response))
	}
	leap, stratum := response[0]>>6, response[1]
	switch {
	case stratum == 0 && response[ntpReference] != 0:
		return unhealthy("the server responds with the kiss code " + quoted(response[ntpReference:ntpReference+4]))
	case leap == unsynchronized || stratum == 0 || stratum > maxStratum:
		return unhealthy("the server's clock is not synchronized")
	}
	return nil
}
