// Package packed encodes values as compressed JSON, for state files and for messages between nodes.
package packed

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/internal/file/statefile"
)

// Marshal encodes a value as compressed JSON.
func Marshal(v any) ([]byte, error) {
	return Compress(func(w io.Writer) error { return json.NewEncoder(w).Encode(v) })
}

// Compress is like Marshal for the JSON that encode writes.
func Compress(encode func(io.Writer) error) ([]byte, error) {
	var out bytes.Buffer
	zip, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed) // fails only for an invalid level
	if err := errors.Join(encode(zip), zip.Close()); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// Unmarshal decodes the output of Marshal. It fails if the JSON is longer than limit bytes.
func Unmarshal(packed []byte, limit int64, v any) error {
	zip, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(zip, limit+1))
	if err != nil {
		return err
	}
	if int64(len(text)) > limit {
		return fmt.Errorf("more than %d bytes", limit)
	}
	return json.Unmarshal(text, v)
}

// WriteFile atomically replaces a file with the encoded value.
func WriteFile(file string, v any) error {
	packed, err := Marshal(v)
	if err != nil {
		return err
	}
	return statefile.Write(file, packed)
}

// Detect reports whether data begins like the output of Marshal.
func Detect(data []byte) bool { return bytes.HasPrefix(data, []byte(clustertag.Rollout)) }
