package history

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io"
	"slices"
)

// encode writes the state as JSON. It streams the contents of the files, because package json would buffer them all,
// which takes over 100 MB for a full history.
func (s *historyState) encode(w io.Writer) error {
	var contents [][]byte
	outline := *s
	outline.Records = slices.Clone(s.Records)
	for i := range outline.Records {
		snapshot := &outline.Records[i].Snapshot
		snapshot.Texts = slices.Clone(snapshot.Texts)
		for j, t := range snapshot.Texts {
			contents, snapshot.Texts[j].Data = append(contents, t.Data), nil
		}
	}
	rest, err := json.Marshal(outline)
	if err != nil {
		return err
	}
	var before, encoded []byte
	out := bufio.NewWriter(w) // Flush returns the first error of any write
	for _, data := range contents {
		before, rest, _ = bytes.Cut(rest, []byte(`"data":null`)) // cannot occur in a string, where quotes are escaped
		_, _ = out.Write(before)
		_, _ = out.WriteString(`"data":"`)
		for chunk := range slices.Chunk(data, 3<<10) { // a multiple of 3 bytes needs no padding
			encoded = base64.StdEncoding.AppendEncode(encoded[:0], chunk)
			_, _ = out.Write(encoded)
		}
		_ = out.WriteByte('"')
	}
	_, _ = out.Write(rest)
	return out.Flush()
}
