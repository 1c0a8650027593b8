package ingressnginx

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/rule"
)

// byClient finds the client behind the entrypoint's trusted proxies.
var byClient = dynamic.SourceCriterion{IPStrategy: dynamic.IPStrategy{TrustedProxies: true}}

func allowList(s *Settings, value string) error {
	list, err := s.controller.ipList(value)
	if err == nil {
		s.protect(OrderAccess, dynamic.Middleware{IPAllowList: list})
	}
	return err
}

func denyList(s *Settings, value string) error {
	list, err := s.controller.ipList(value)
	if err == nil {
		s.protect(OrderAccess, dynamic.Middleware{IPDenyList: list})
	}
	return err
}

func (c *Controller) ipList(value string) (*dynamic.IPList, error) {
	ranges := Split(value)
	if len(ranges) == 0 {
		return nil, errors.New("it has no address")
	}
	for _, r := range ranges {
		if _, err := rule.ParsePrefix(r); err != nil {
			return nil, fmt.Errorf("%w, such as 192.0.2.0/24", err)
		}
	}
	return &dynamic.IPList{SourceRange: ranges, IPStrategy: *cmp.Or(c.IPStrategy, &byClient.IPStrategy)}, nil
}

func (s *Settings) limit(value string, build func(n int) dynamic.Middleware) error {
	n, err := strconv.ParseUint(cmp.Or(value, "0"), 10, 31)
	if err != nil {
		return errors.New("it is not a number")
	}
	if n == 0 {
		return nil
	}
	m := Middleware{Order: OrderLimit, Value: build(int(n)), Protects: true}
	if exempt := cmp.Or(s.Value("limit-allowlist"), s.Value("limit-whitelist")); exempt != "" {
		if list, invalid := s.controller.ipList(exempt); invalid == nil {
			m.Exempt = &dynamic.Middleware{IPAllowList: list}
		} else {
			err = Result{Effect: Invalid, Text: "no client is exempt: " + invalid.Error()}
		}
	}
	s.Middlewares = append(s.Middlewares, m)
	return err
}

func rateLimit(period string) handler {
	return func(s *Settings, value string) error {
		factor := cmp.Or(s.number("limit-burst-multiplier", 0), 5)
		return s.limit(value, func(n int) dynamic.Middleware {
			rate := &dynamic.RateLimit{Average: n, Burst: n * factor, Period: period, SourceCriterion: byClient}
			return dynamic.Middleware{RateLimit: rate}
		})
	}
}

func connectionLimit(s *Settings, value string) error {
	return s.limit(value, func(n int) dynamic.Middleware {
		return dynamic.Middleware{InFlightReq: &dynamic.InFlightReq{Amount: n, SourceCriterion: byClient}}
	})
}

var size = regexp.MustCompile(`^(?:(\d{1,9})([kmg])|(\d{1,18}))$`)

// bodySize limits and buffers request bodies. Sizes use nginx's notation, such as 8m; 0 means no limit.
func bodySize(s *Settings, value string) error {
	m := size.FindStringSubmatch(strings.ToLower(value))
	if m == nil {
		s.bufferRequests(0)
		return errors.New("it is not a size such as 8m")
	}
	n, _ := strconv.Atoi(m[1] + m[3]) // the pattern limits the digits
	s.bufferRequests(n << map[string]int{"k": 10, "m": 20, "g": 30}[m[2]])
	return nil
}

// requestBuffering checks proxy-request-buffering. If the Ingress has a body size, bodySize applies both annotations.
func requestBuffering(s *Settings, value string) error {
	if _, sized := s.values["proxy-body-size"]; !sized {
		s.bufferRequests(0)
	}
	if !strings.EqualFold(value, "on") && !strings.EqualFold(value, "off") {
		return errors.New("it is neither on nor off")
	}
	return nil
}

// bufferRequests adds the middlewares for request bodies of at most limit bytes; 0 means no limit. nginx sends every
// buffered body with a Content-Length, and some applications read nothing without one.
func (s *Settings) bufferRequests(limit int) {
	full, mode := s.controller.Mode == Full, strings.ToLower(s.Value("proxy-request-buffering"))
	grpc := strings.HasPrefix(strings.ToUpper(s.Value("backend-protocol")), "GRPC")
	buffers := !grpc && mode != "off" && (full || limit > 0 || mode == "on")
	order := OrderLimit
	if s.HasLogin() { // only clients that have logged in may use the disk
		order = OrderHeaders
	}
	if limit > 0 && (!buffers || order != OrderLimit) {
		only := &dynamic.Buffering{MaxRequestBodyBytes: limit, RequestsOnly: true, LimitsOnly: true}
		s.use(OrderLimit, dynamic.Middleware{Buffering: only})
	}
	if buffers {
		b := &dynamic.Buffering{MaxRequestBodyBytes: limit, RequestsOnly: true, ChunkedOnly: full}
		s.use(order, dynamic.Middleware{Buffering: b})
	}
}

var ruleEngine = regexp.MustCompile(`(?im)^\s*SecRuleEngine\s+(\w+)\s*$|ctl:ruleEngine=On|` +
	`^\s*Include\s.*modsecurity\.conf`)

// modSecurity closes the Ingress unless the annotations show that ModSecurity blocks nothing.
func modSecurity(s *Settings, value string) error {
	mode := ""
	for _, m := range ruleEngine.FindAllStringSubmatch(s.Value("modsecurity-snippet"), -1) {
		mode = strings.ToLower(m[1])
	}
	if value == "" || isFalse(value) || isFalse(s.Value("enable-modsecurity")) || mode == "off" {
		return ignored("ModSecurity is off")
	}
	blocks := mode != "detectiononly" && !IgnorableModSecurity(value)
	return Result{Unsupported, "weir does not have ModSecurity", blocks}
}

var passiveRules = regexp.MustCompile(`(?i)^(\s*(#.*|SecRuleEngine\s+(Off|DetectionOnly)\s*|` +
	`Sec(Audit|Debug|RuleRemove|StatusEngine).*)(\n|$))*$`)

// IgnorableModSecurity reports whether ModSecurity rules only configure logs or remove other rules.
func IgnorableModSecurity(rules string) bool { return passiveRules.MatchString(rules) }
