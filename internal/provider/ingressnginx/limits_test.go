package ingressnginx

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

func TestRequestBuffering(t *testing.T) {
	type placed struct {
		order Order
		dynamic.Buffering
	}
	limit := placed{OrderLimit, dynamic.Buffering{MaxRequestBodyBytes: 1024, RequestsOnly: true, LimitsOnly: true}}
	chunked := dynamic.Buffering{MaxRequestBodyBytes: 1024, RequestsOnly: true, ChunkedOnly: true}
	for _, tt := range []struct {
		mode        Mode
		annotations string
		want        []placed
	}{
		{Full, "proxy-body-size=1k", []placed{{OrderLimit, chunked}}},
		{Full, "proxy-body-size=0", []placed{{OrderLimit, dynamic.Buffering{RequestsOnly: true, ChunkedOnly: true}}}},
		{Full, "proxy-body-size=1k proxy-request-buffering=off", []placed{limit}},
		{Full, "proxy-body-size=1k backend-protocol=GRPCS", []placed{limit}},
		{Full, "proxy-body-size=0 proxy-request-buffering=off", nil},
		{Full, "proxy-body-size=1k auth-url=http://login.example", []placed{limit, {OrderHeaders, chunked}}},
		{AnnotationsOnly, "proxy-body-size=0", nil},
		{AnnotationsOnly, "proxy-request-buffering=on", []placed{{OrderLimit, dynamic.Buffering{RequestsOnly: true}}}},
	} {
		annotations := make(map[string]string)
		for pair := range strings.FieldsSeq(tt.annotations) {
			name, value, _ := strings.Cut(pair, "=")
			annotations[Prefix+name] = value
		}
		var got []placed
		for _, m := range NewController(Options{Mode: tt.mode}).Read(Ingress{Annotations: annotations}).Middlewares {
			if b := m.Value.Buffering; b != nil {
				got = append(got, placed{m.Order, *b})
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %+v, want %+v", tt.annotations, got, tt.want)
		}
	}
}
