package admin

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
)

// defaultPageSize is the default number of items per page.
const defaultPageSize = 100

// replyList responds with a list, or with the page of it selected by ?page= and ?per_page=. X-Total-Count has the
// length of the list, X-Next-Page the next page if there is one.
func replyList[T any](w http.ResponseWriter, r *http.Request, list []T) {
	q := r.URL.Query()
	if !q.Has("page") && !q.Has("per_page") {
		replyItems(w, list)
		return
	}
	page, err := positive(q, "page", 1)
	if err != nil {
		replyError(w, http.StatusBadRequest, err.Error())
		return
	}
	size, err := positive(q, "per_page", defaultPageSize)
	if err != nil {
		replyError(w, http.StatusBadRequest, err.Error())
		return
	}
	w.Header().Set("X-Total-Count", strconv.Itoa(len(list)))
	first := min((page-1)*size, len(list))
	end := min(first+size, len(list))
	if end < len(list) {
		w.Header().Set("X-Next-Page", strconv.Itoa(page+1))
	}
	replyItems(w, list[first:end])
}

// replyItems is like replyJSON for a list, but needs memory for the text of only one item.
func replyItems[T any](w http.ResponseWriter, list []T) {
	if len(list) == 0 {
		replyJSON(w, http.StatusOK, []T{})
		return
	}
	out, between := newJSONStream(w), "[\n  "
	out.indent = "  "
	for i := range list {
		if !out.value(between, &list[i]) {
			return
		}
		between = ",\n  "
	}
	out.end("\n]")
}

// positive parses a query parameter with a number from 1 to a million.
func positive(q url.Values, key string, otherwise int) (int, error) {
	if !q.Has(key) {
		return otherwise, nil
	}
	n, err := strconv.Atoi(q.Get(key))
	if err != nil || n < 1 || n > 1_000_000 {
		return 0, fmt.Errorf("%s %q is not a number from 1 to 1000000", key, q.Get(key))
	}
	return n, nil
}

// jsonStream writes a large JSON response piece by piece.
type jsonStream struct {
	out    *bufio.Writer
	indent string // of the values, which are one level deep; empty for compact JSON
}

func newJSONStream(w http.ResponseWriter) jsonStream {
	w.Header().Set("Content-Type", "application/json")
	return jsonStream{out: bufio.NewWriterSize(w, 32<<10)}
}

// raw writes punctuation. An error is reported by the next call of value.
func (s jsonStream) raw(text string) { _, _ = s.out.WriteString(text) }

// value writes punctuation and a value. It returns false if the response cannot be completed.
func (s jsonStream) value(before string, v any) bool {
	s.raw(before)
	var text []byte
	var err error
	if s.indent == "" {
		text, err = json.Marshal(v)
	} else {
		text, err = json.MarshalIndent(v, s.indent, s.indent)
	}
	if err == nil {
		_, err = s.out.Write(text)
	}
	return err == nil
}

// end writes the closing bracket.
func (s jsonStream) end(bracket string) {
	s.raw(bracket + "\n")
	_ = s.out.Flush() // fails only if the client has disconnected
}
