package snippet

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// This file rejects the snippets that nginx would not load. Their meaning is unknown: after a missing semicolon, for
// example, a restriction looks like further arguments of the previous directive.

// treatment says what happens to a directive.
type treatment int

const (
	handled  treatment = iota // it has a handler, or else closes its block
	tuning                    // it concerns buffers, connections, files, logs or tracing, and is ignored
	cosmetic                  // it restricts nothing, and its loss is reported
)

// Patterns for arguments. They match the result of directive.words.
const (
	flagArg    = `(on|off)`
	sizeArg    = `\d+[kmg]?`
	timeArg    = `(\d+(ms|[smhdwy])?_*)+`
	buffersArg = `\d+ ` + sizeArg
	oneArg     = `\S+`
	anyArgs    = `.+`
	blockArg   = `\{`
)

// form describes directives with the same arguments.
type form struct {
	treatment treatment
	arguments string // a pattern
	names     string // separated by spaces; * stands for each of upstreamModules
}

var upstreamModules = []string{"proxy", "grpc", "fastcgi", "uwsgi", "scgi", "memcached"}

// forms lists the directives that restrict nothing, and the handled directives whose arguments have a fixed form.
// nginx's other directives control access, select other content, or change what a server gets.
var forms = []form{
	{handled, flagArg, `gzip brotli sub_filter_once`},
	{handled, sizeArg, `client_max_body_size`},
	{handled, timeArg, `proxy_read_timeout grpc_read_timeout proxy_connect_timeout`},
	{handled, `all|any`, `satisfy`},
	{handled, `(modified )?\S+`, `expires`},
	{handled, `\S+ \S+( always)?`, `add_header`},
	{handled, `\S+ \S+( (last|break|redirect|permanent))?`, `rewrite`},
	{handled, `0*\d{1,3}( \S+)?|(https?://|\$scheme)\S*`, `return`},
	{handled, `\$\S+ \S+`, `set auth_request_set`},
	{handled, `all|unix:|[\da-f:./]+`, `allow deny`},
	{handled, `off|default|\S+ \S+`, `proxy_redirect proxy_cookie_domain proxy_cookie_path`},
	{handled, `off|\S+( ((no)?(secure|httponly|samesite|partitioned)\S*|\S*\$\S+))+`, `proxy_cookie_flags`},
	{handled, anyArgs, `gzip_types brotli_types sub_filter_types more_set_headers more_clear_headers
		more_set_input_headers more_clear_input_headers`},
	{handled, `\( ?(\$\S+( (!?=|!?~\*?) \S+)?|!?-[fdex] \S+) ?\) \{`, `if`},
	{handled, `((=|\^~|~\*?) )?\S+ \{`, `location`},
	{handled, `((get|head|post|put|delete|mkcol|copy|move|options|propfind|(prop)?patch|(un)?lock) )+\{`,
		`limit_except`},

	{tuning, flagArg, `absolute_redirect aio_write autoindex autoindex_exact_size autoindex_localtime
		chunked_transfer_encoding client_body_in_single_buffer etag fastcgi_keep_conn gzip_vary http2 http2_push_preload
		http3 ignore_invalid_headers log_not_found log_subrequest lua_need_request_body msie_padding msie_refresh
		open_file_cache_errors opentelemetry opentelemetry_trust_incoming_spans opentracing opentracing_trace_locations
		opentracing_trust_incoming_span override_charset port_in_redirect quic_gso quic_retry reset_timedout_connection
		rewrite_log sendfile server_name_in_redirect ssl_early_data ssl_prefer_server_ciphers ssl_session_tickets
		ssl_stapling ssl_stapling_verify sub_filter_last_modified tcp_nodelay tcp_nopush underscores_in_headers
		uninitialized_variable_warn *_buffering *_request_buffering *_cache_background_update proxy_cache_convert_head
		*_cache_lock *_cache_revalidate *_force_ranges *_ignore_client_abort *_intercept_errors *_socket_keepalive
		*_ssl_server_name *_ssl_session_reuse`},
	{tuning, sizeArg, `brotli_comp_level brotli_min_length brotli_window client_body_buffer_size
		client_header_buffer_size connection_pool_size directio_alignment gzip_comp_level gzip_min_length
		http2_body_preread_size http2_chunk_size http2_max_concurrent_pushes http2_max_concurrent_streams
		http2_recv_buffer_size http3_max_concurrent_streams
		http3_stream_buffer_size keepalive_requests limit_conn_status limit_req_status lua_socket_buffer_size
		map_hash_bucket_size map_hash_max_size max_ranges open_file_cache_min_uses postpone_output
		proxy_headers_hash_bucket_size proxy_headers_hash_max_size read_ahead request_pool_size send_lowat
		sendfile_max_chunk server_names_hash_bucket_size server_names_hash_max_size slice ssl_buffer_size
		subrequest_output_buffer_size types_hash_bucket_size types_hash_max_size variables_hash_bucket_size
		gzip_hash gzip_window http2_pool_size http2_streams_index_size mp4_buffer_size mp4_max_buffer_size
		postpone_gzipping referer_hash_bucket_size referer_hash_max_size ssi_min_file_chunk ssi_value_length
		variables_hash_max_size *_buffer_size *_busy_buffers_size *_cache_max_range_offset *_cache_min_uses
		*_max_temp_file_size *_next_upstream_tries *_send_lowat *_ssl_verify_depth *_temp_file_write_size`},
	{tuning, timeArg, `client_body_timeout client_header_timeout
		keepalive_min_timeout keepalive_time lingering_time lingering_timeout lua_socket_connect_timeout
		lua_socket_keepalive_timeout lua_socket_read_timeout lua_socket_send_timeout open_file_cache_valid
		resolver_timeout send_timeout ssl_session_timeout *_cache_lock_age *_cache_lock_timeout *_connect_timeout
		*_next_upstream_timeout *_read_timeout *_send_timeout`},
	{tuning, buffersArg, `brotli_buffers gunzip_buffers gzip_buffers large_client_header_buffers output_buffers
		*_buffers`},
	{tuning, oneArg, `aio autoindex_format brotli_static client_body_in_file_only default_type directio
		fastcgi_hide_header gzip_http_version gzip_static http2_push if_modified_since limit_conn_log_level
		limit_req_log_level lingering_close opentelemetry_capture_headers opentelemetry_config
		opentelemetry_ignore_paths opentelemetry_operation_name opentracing_location_operation_name
		opentracing_operation_name otel_service_name otel_span_name otel_trace otel_trace_context proxy_http_version
		http2_idle_timeout http2_max_field_size http2_max_header_size http2_max_requests http2_recv_timeout
		server_tokens ssl_ciphers ssl_dhparam ssl_ecdh_curve ssl_session_ticket_key ssl_stapling_file
		ssl_stapling_responder *_cache_key *_pass_header *_ssl_ciphers`},
	{tuning, `\S+ \S+`, `opentelemetry_attribute opentracing_load_tracer opentracing_tag otel_span_attr`},
	{tuning, `|b3|w3c`, `opentelemetry_propagate opentracing_propagate_context opentracing_grpc_propagate_context`},
	{tuning, timeArg + `( ` + timeArg + `)?`, `keepalive_timeout`},
	{tuning, `\S+( \d){0,3}`, `client_body_temp_path *_temp_path`},
	{tuning, `\S+( \w+[=:]\S+| builtin| off)*`, `open_file_cache open_log_file_cache ssl_session_cache *_cache_path`},
	{tuning, `\S+|\S+ \S+( gzip| \w+=\S+)*`, `access_log`},
	{tuning, `\S+( (debug\w*|info|notice|warn|error|crit|alert|emerg))*`, `error_log`},
	{tuning, `((\d+|any) )*` + timeArg, `*_cache_valid`},
	{tuning, listOf(`off|error|timeout|invalid_\w+|not_found|non_idempotent|updating|http_\d+`),
		`*_next_upstream *_cache_use_stale`},
	{tuning, listOf(`off|expired|no[-_]\w+|private|auth|any`), `gzip_proxied`},
	{tuning, listOf(`x-accel-\S+|expires|cache-control|set-cookie|vary`), `*_ignore_headers`},
	{tuning, listOf(`get|head|post`), `*_cache_methods`},
	{tuning, listOf(`none|msie6|safari`), `keepalive_disable`},
	{tuning, listOf(`(ssl|tls)v\S+`), `*_ssl_protocols`},
	{tuning, anyArgs, `charset_types gzip_disable resolver *_cache_bypass *_no_cache`},

	{cosmetic, flagArg, `gunzip merge_slashes mirror_request_body proxy_pass_trailers recursive_error_pages ssi
		ssi_last_modified ssi_silent_errors`},
	{cosmetic, oneArg, `add_after_body add_before_body auth_delay grpc_hide_header limit_rate limit_rate_after
		log_by_lua log_by_lua_file mirror source_charset userid userid_domain userid_expires userid_name userid_path
		userid_mark userid_p3p userid_service fastcgi_index fastcgi_split_path_info grpc_ssl_name ssl_certificate
		ssl_certificate_key *_cache *_limit_rate *_store`},
	{cosmetic, `\S+ \S+( always)?`, `add_trailer`},
	{cosmetic, `(\d+ )+(=\d* )?\S+`, `error_page`},
	{cosmetic, listOf(`(ssl|tls)v\S+`), `ssl_protocols`},
	{cosmetic, anyArgs, `addition_types early_hints index ssi_types userid_flags *_store_access`},
	{cosmetic, blockArg, `log_by_lua_block types`},
	{cosmetic, `\S+ \S+ ` + blockArg, `charset_map`},
}

func listOf(word string) string { return fmt.Sprintf(`(%s)( (%[1]s))*`, word) }

type compiledForm struct {
	form
	pattern *regexp.Regexp // nil for a directive that is not in forms
}

var formsByName = sync.OnceValue(func() map[string]compiledForm {
	all := make(map[string]compiledForm)
	for _, f := range slices.Backward(forms) { // the first form of a name applies
		compiled := compiledForm{f, regexp.MustCompile(`(?i)^(?:` + f.arguments + `)$`)}
		for name := range strings.FieldsSeq(f.names) {
			for _, module := range upstreamModules {
				all[strings.Replace(name, "*", module, 1)] = compiled
			}
		}
	}
	return all
})

var (
	// atDefault matches the directives that need no translation with a certain argument.
	atDefault = regexp.MustCompile(`^((proxy_(cache|store|bind)|(proxy|grpc)_ssl_verify|modsecurity|ssi|gunzip|` +
		`mirror|dav_methods|limit_(req|conn)_dry_run|ssl_reject_handshake|userid) off|` +
		`(proxy_pass_request_(headers|body)|merge_slashes) on)$`)

	// swallowed matches a list of any words that has taken in a restriction. nginx loads it, but its author has erred.
	swallowed = regexp.MustCompile(` (deny (all$|\S*[.:])|return (\d|http|\$)|rewrite \S+ |` +
		`auth_(basic|digest|request)\w* )|[^:] internal$`)

	unclosedVariable = regexp.MustCompile(`\$\{\w*([^\w}]|$)`)
	blank            = regexp.MustCompile(`\s|^$`)

	onlyInServer = regexp.MustCompile(`^(ssl_\w+|http[23]|http2_max_\w+|client_header_\w+|` +
		`large_client_header_buffers|underscores_in_headers|ignore_invalid_headers|merge_slashes)$`)
	onlyInLocation = regexp.MustCompile(`^(internal|limit_except|proxy_pass)$`)
	inServerIf     = regexp.MustCompile(`^(return|rewrite|set|break|rewrite_log|uninitialized_variable_warn)$`)
	inLocationIf   = regexp.MustCompile(`^(add_(header|trailer)|more_\w+|access_log|\w*charset|error_page|expires|` +
		`gzip|brotli|limit_rate\w*|log_by_lua\w*|lua_\w+|proxy_pass|sendfile|ssi|opent\w+)$`)
)

// words returns the arguments separated by spaces, and a brace for a block. An underscore replaces an empty argument,
// and white space within an argument.
func (d directive) words() string {
	var all []string
	for _, arg := range d.args {
		all = append(all, blank.ReplaceAllString(arg, "_"))
	}
	if d.isBlock {
		all = append(all, "{")
	}
	return strings.Join(all, " ")
}

// place is the position of a directive. The context is empty if it is unknown.
type place struct {
	context Context
	inIf    bool
}

func (p place) allows(name string) bool {
	switch {
	case p.inIf:
		return inServerIf.MatchString(name) || (p.context != Server && inLocationIf.MatchString(name))
	case p.context == Server:
		return !onlyInLocation.MatchString(name)
	}
	return p.context == "" || !onlyInServer.MatchString(name)
}

// parseValid parses a snippet, and checks the directives that weir knows.
func parseValid(text string, context Context) ([]directive, error) {
	all, err := parse(text)
	if err == nil {
		err = checkBlock(all, place{context: context})
	}
	if err != nil {
		return nil, err
	}
	return all, nil
}

func checkBlock(all []directive, at place) error {
	seen := make(map[string]bool)
	for _, d := range all {
		err := d.check(at)
		if key := d.uniqueKey(); key != "" {
			if seen[key] {
				err = errors.New("is repeated, which nginx does not allow")
			}
			seen[key] = true
		}
		if err != nil {
			return fmt.Errorf("%s %w", d.name, err)
		}
		switch d.name {
		case "if":
			err = checkBlock(d.children, place{at.context, true})
		case "location", "limit_except":
			err = checkBlock(d.children, place{context: Location})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// uniqueKey identifies a directive that a block may have only once. It is empty for other directives.
func (d directive) uniqueKey() string {
	switch {
	case d.name == "location" && strings.IndexAny(d.words(), "~@") != 0:
		return "location " + strings.TrimPrefix(strings.Join(d.args, " "), "^~ ")
	case slices.Contains([]string{flagArg, sizeArg, timeArg, buffersArg}, formsByName()[d.name].arguments):
		return d.name
	}
	return ""
}

func (d directive) check(at place) error {
	f, words := formsByName()[d.name], d.words()
	h, hasHandler := handlers[d.name]
	switch {
	case f.pattern == nil && !hasHandler:
		return nil
	case d.isBlock != strings.HasSuffix(f.arguments, blockArg),
		hasHandler && (len(d.args) < h.min || len(d.args) > h.max),
		f.pattern != nil && !f.pattern.MatchString(words),
		(f.arguments == anyArgs || d.name == "access_log") && swallowed.MatchString(words),
		d.hasUnclosedVariable():
		return errors.New("has invalid arguments: look for a missing semicolon, brace or quotation mark")
	case !at.allows(d.name):
		return errors.New("is in a block where nginx does not allow it")
	}
	return nil
}

// hasUnclosedVariable reports whether an argument has ${ without }. Regular expressions have no variables.
func (d directive) hasUnclosedVariable() bool {
	isPattern := d.name == "rewrite"
	for _, arg := range d.args {
		if !isPattern && !strings.HasPrefix(arg, "~") && unclosedVariable.MatchString(arg) {
			return true
		}
		isPattern = strings.Trim(arg, "!*") == "~"
	}
	return false
}
