package l4

import (
	"bytes"
	"encoding/binary"

	"github.com/weirlb/weir/internal/eventloop"
)

// Packet types of MQTT, in the high bits of the first byte.
const mqttConnect, mqttPublish = 0x10, 0x30

// hasOnlyMQTTLogin applies isMQTTLogin to all data of a client that has closed its side.
func hasOnlyMQTTLogin(client *eventloop.Conn) bool {
	for len(client.Peeked()) == 0 || client.Peeked()[0] == mqttConnect {
		if err := client.Fill(peekLimit); err != nil {
			return err != eventloop.ErrPeekFull && isMQTTLogin(client.Peeked())
		}
	}
	return false
}

// isMQTTLogin reports whether data begins with MQTT's CONNECT, and contains no message to publish.
func isMQTTLogin(data []byte) bool {
	body, rest := splitMQTT(data)
	named := bytes.HasPrefix(body, []byte("\x00\x04MQTT")) || bytes.HasPrefix(body, []byte("\x00\x06MQIsdp"))
	if !named || data[0] != mqttConnect {
		return false
	}
	for len(rest) > 0 && rest[0]&0xf0 != mqttPublish {
		_, rest = splitMQTT(rest)
	}
	return len(rest) == 0
}

// splitMQTT returns the body of the first packet and the data after it, or nothing if the packet is incomplete.
func splitMQTT(data []byte) (body, rest []byte) {
	if len(data) == 0 {
		return nil, nil
	}
	size, n := binary.Uvarint(data[1:])
	if n <= 0 || size > uint64(len(data)-1-n) {
		return nil, nil
	}
	data = data[1+n:]
	return data[:size], data[size:]
}
