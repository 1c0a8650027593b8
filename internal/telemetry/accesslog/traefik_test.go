package accesslog

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// logged returns the lines that a writer with these options writes for the records.
func logged(t *testing.T, o Options, records ...Record) string {
	t.Helper()
	w := New(func(err error) { t.Error(err) })
	o.Path = filepath.Join(t.TempDir(), "access.log")
	configure(t, w, o)
	b := w.NewBuffer()
	for _, r := range records {
		b.Append(&r)
	}
	b.Flush()
	closeNow(t, w)
	text, err := os.ReadFile(o.Path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func loggedFields(t *testing.T, o Options, r Record) (fields map[string]any) {
	t.Helper()
	o.Format = JSON
	if line := logged(t, o, r); json.Unmarshal([]byte(line), &fields) != nil || strings.Count(line, "\n") != 1 {
		t.Fatalf("not one JSON object: %q", line)
	}
	return fields
}

func TestTraefikDialectAddsKeysAndRemovesNone(t *testing.T) {
	for _, r := range []Record{answered(t), refusedBody(t), served(t)} {
		own, got := loggedFields(t, Options{}, r), loggedFields(t, Options{Traefik: true}, r)
		for _, key := range append(slices.Collect(maps.Keys(own)), "time", "StartLocal", "level", "msg") {
			if _, ok := got[key]; !ok {
				t.Errorf("a %s record has no %s", r.Protocol, key)
			}
		}
		if got["RouterName"] != r.Router+"@file" || got["ServiceName"] != r.Service+"@file" {
			t.Errorf("router %v, service %v", got["RouterName"], got["ServiceName"])
		}
	}
}

func TestTraefikCommonLines(t *testing.T) {
	r := answered(t)
	r.ForwardedFor, r.Router, r.Proto = "198.51.100.1, 198.51.100.2", "shop@docker", "HTTP/2"
	r.BackendHost, r.OriginScheme = "shop:80", "http"
	const start = ` [23/Nov/2026:05:07:08 +0000] `
	for _, tt := range []struct {
		o    Options
		want string
	}{
		{Options{}, `198.51.100.1,198.51.100.2 - alice` + start + `"POST /cart?id=7 HTTP/2.0" 201 3456 "-" "-" 1 "shop@docker" "http://shop:80" 5012ms`},
		{Options{Generic: true}, `198.51.100.1,198.51.100.2 - alice` + start + `"POST /cart?id=7 HTTP/2.0" 201 3456 "-" "-"`},
		{
			Options{Fields: Fields{DropQuery: true, Keep: map[string]bool{"clientusername": false, "ClientHost": false, "ServiceURL": false}}},
			`- - -` + start + `"POST /cart HTTP/2.0" 201 3456 "-" "-" 1 "shop@docker" "-" 5012ms`,
		},
	} {
		tt.o.Format, tt.o.Traefik = Common, true
		if got := logged(t, tt.o, r); got != tt.want+"\n" {
			t.Errorf("got  %swant %s", got, tt.want)
		}
	}
}

func TestForwardedForCannotForgeOrHideAnAddress(t *testing.T) {
	for _, forged := range []string{"1.2.3.4 - - [x] \"GET /\"\n", `","ClientHost":"1.2.3.4`, strings.Repeat("a", 1000), strings.Repeat(",", 1000)} {
		r := answered(t)
		r.ForwardedFor = forged + ", 198.51.100.2"
		if host := loggedFields(t, Options{Traefik: true}, r)["ClientHost"].(string); !strings.HasSuffix(host, "198.51.100.2") || len(host) > maxClientString {
			t.Errorf("ClientHost is %q", host)
		}
		line := logged(t, Options{Format: Common, Traefik: true}, r)
		if fields := strings.Split(line, " "); len(fields) != 16 || !strings.HasSuffix(fields[0], "198.51.100.2") || strings.Count(line, "\n") != 1 {
			t.Errorf("line %q", line)
		}
	}
}

func TestSelectedFields(t *testing.T) {
	r := answered(t)
	r.User, r.Target = `a\","RequestMethod":"x\`, `/a,"b\`
	for _, traefik := range []bool{false, true} {
		all := loggedFields(t, Options{Traefik: traefik}, r)
		for key := range all {
			want := maps.Clone(all)
			if key != "time" && key != "level" && key != "msg" {
				delete(want, key)
			}
			fields := Fields{Keep: map[string]bool{strings.ToUpper(key): false}}
			if got := loggedFields(t, Options{Traefik: traefik, Fields: fields}, r); !maps.Equal(got, want) {
				t.Errorf("without %s: %v", key, got)
			}
		}
	}
	only := Fields{DropOthers: true, Keep: map[string]bool{"RequestPath": true}}
	if got := loggedFields(t, Options{Fields: only}, r); len(got) != 1 || got["RequestPath"] != r.Target {
		t.Errorf("only the path: %v", got)
	}
	if got := loggedFields(t, Options{Fields: Fields{DropOthers: true}}, r); len(got) != 0 {
		t.Errorf("no field: %v", got)
	}
}

func TestOmittedRecords(t *testing.T) {
	probe, internal, unlogged := served(t), answered(t), answered(t)
	probe.Router, internal.Internal, unlogged.Unlogged = "", true, true
	for _, tt := range []struct {
		o     Options
		lines int
	}{{Options{}, 2}, {Options{Traefik: true}, 1}, {Options{Traefik: true, Filter: Filter{OmitOwn: true}}, 0}} {
		tt.o.Format = JSON
		if got := logged(t, tt.o, probe, internal, unlogged); strings.Count(got, "\n") != tt.lines {
			t.Errorf("%+v logs %s", tt.o, got)
		}
	}
}

func TestTraefikDialectDoesNotAllocate(t *testing.T) {
	request, conn := answered(t), served(t)
	request.ForwardedFor, request.BackendHost = "198.51.100.1, 198.51.100.2", "shop:80"
	s := &settings{traefik: true, fields: newFieldRules(Fields{Keep: map[string]bool{"ClientUsername": false}})}
	buf := make([]byte, 0, 8<<10)
	if n := testing.AllocsPerRun(20, func() { s.appendCommon(s.appendJSON(s.appendJSON(buf, &conn), &request), &request) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestTraefikDialectCreatesTheDirectory(t *testing.T) {
	w := New(nil)
	defer closeNow(t, w)
	path := filepath.Join(t.TempDir(), "var", "log", "access.log")
	configure(t, w, Options{Format: Common, Traefik: true, Path: path})
	if _, err := os.Stat(path); err != nil {
		t.Error(err)
	}
}
