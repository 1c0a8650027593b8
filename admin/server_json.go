package admin

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
)

// statusOf returns the HTTP status for the error of a command.
func statusOf(err error) int {
	switch {
	case errors.Is(err, ErrNoSuch):
		return http.StatusNotFound
	case errors.Is(err, ErrInvalid):
		return http.StatusUnprocessableEntity
	case errors.Is(err, ErrSuspended):
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}

// decodeStrict decodes one JSON value. Unknown keys and data after it are errors.
func decodeStrict(r io.Reader, v any) error {
	dec := json.NewDecoder(r)
	dec.DisallowUnknownFields()
	if err := dec.Decode(v); err != nil {
		return err
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errors.New("unexpected data after the value")
	}
	return nil
}

func replyError(w http.ResponseWriter, code int, text string) { replyJSON(w, code, problem{text}) }

func replyJSON(w http.ResponseWriter, code int, v any) {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = w.Write(append(text, '\n')) // fails only if the client has disconnected
}

func replyText(w http.ResponseWriter, code int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(code)
	_, _ = io.WriteString(w, text)
}
