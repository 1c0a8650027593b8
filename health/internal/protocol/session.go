package protocol

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/weirlb/weir/health/internal/election"
	"github.com/weirlb/weir/health/internal/failure"
)

// Sessions are kept sessions with database servers. A question in one takes a hundredth of the time of a login, and its end tells at once
// that a server stops. The zero value is ready to use.
type Sessions struct {
	mu   sync.Mutex
	open []*session
	made uint64 // counts all sessions
}

// A login opens sessions and asks in them.
type login interface {
	// same reports whether a session that another login has opened will do.
	same(other login) bool
	// connect logs in at a server before ctx ends.
	connect(ctx context.Context, req Request) (*conversation, error)
	// standing asks what the server is.
	standing(d dialog) (election.Standing, error)
}

// A dialog sends the queries of one probe.
type dialog struct {
	ask func(question []byte) (answer, error)
	// try is ask for a query that the account may lack the privilege for. A refusal is in the answer, and is no error.
	try func(question []byte) (answer, error)
	// prefer is ask for a query that has an alternative. A server that does not support it is rarely asked again.
	prefer func(question []byte) (answer, error)
}

// answer is a result of a question. NULL is empty.
type answer struct {
	columns  []string // names; mysql
	rows     [][]string
	document bsonDocument // mongodb
	refusal  error        // the server's, after which the session goes on

	unsupported bool // the refusal says that the server or the account lacks a function; postgres
}

// session is a session with one server for all who ask there.
type session struct {
	addr      netip.AddrPort
	login     login
	all       *Sessions
	users     int                  // guarded by all.mu
	followers []*election.Follower // guarded by all.mu
	rejection string               // why the server has rejected the last login, if it has; guarded by all.mu

	hasTwin atomic.Bool // see election.Election.HasTwin

	turn chan struct{} // capacity 1: held by the one who asks, and guards the rest
	conv *conversation // nil = none
	last election.Standing
	err  error
	at   time.Time // when last and err were requested
	bye  error     // with which the server has ended the conversation; nil once it has answered again

	hungUp  bool               // conversation.hungUp of the last conversation that has ended
	lost    uint64             // counts conversations that ended unplanned, from a start that no other session has
	begun   time.Time          // when conv has logged in
	renewAt time.Time          // when conv is to be replaced
	denied  bool               // the last login to replace it was refused
	refused map[string]refusal // by question
	stall   outstanding        // a query
	slow    slowLogin
	hung    outstanding // a login; belongs to logIn
	choice  loginChoice // belongs to logIn

	full    bool         // the last login has found the server at its connection limit
	overdue bool         // the last login to replace conv has timed out
	role    failure.Role // as last reported while logins worked

	successor successorWatch

	loginErr error     // with which the server has rejected the last login
	retryAt  time.Time // until then, loginErr is the result of every login
}

// refusal is the answer to an optional query that the server has refused.
type refusal struct {
	answer
	until time.Time // the query is not repeated before, because servers log each refusal
}

const (
	// sessionLifetime is the time after which a check logs in again. A server can serve its sessions and yet accept no new ones.
	sessionLifetime = 5 * time.Second
	// shortSessionLifetime makes each probe log in at the default interval.
	shortSessionLifetime = time.Second
	// refusalPause is the time after which a refused query or a refused second login is repeated.
	refusalPause = time.Minute
	// rejectionPause is the minimum time between rejected logins. Waiting clients cause many more probes than that.
	rejectionPause = time.Second
)

// errRoleChanged says that two queries of one probe returned different roles.
var errRoleChanged = fmt.Errorf("%w: it changed during the check", failure.ErrRoleUnknown)

// errDropped marks a new connection that the server has closed without a response, as MongoDB does at its connection
// limit. Only a session that still works can tell that from a failure.
var errDropped = errors.New("the server closed the connection; check its TLS settings and its connection limit")

// use returns the session with a server, which exists until all have left it.
func (a *Sessions) use(addr netip.AddrPort, l login, f *election.Follower) *session {
	a.mu.Lock()
	defer a.mu.Unlock()
	i := slices.IndexFunc(a.open, func(s *session) bool { return s.addr == addr && s.login.same(l) })
	if i < 0 {
		i = len(a.open)
		a.made++
		a.open = append(a.open, &session{addr: addr, login: l, all: a, lost: a.made << 32, turn: make(chan struct{}, 1)})
	}
	s := a.open[i]
	s.users++
	if f != nil {
		s.followers = append(s.followers, f)
	}
	return s
}

func (a *Sessions) leave(s *session, f *election.Follower) {
	a.mu.Lock()
	s.users--
	if f != nil {
		s.followers = slices.DeleteFunc(s.followers, func(other *election.Follower) bool { return other == f })
	}
	last := s.users == 0
	if last {
		a.open = slices.DeleteFunc(a.open, func(other *session) bool { return other == s })
	}
	a.mu.Unlock()
	if !last {
		return
	}
	s.stall.release()
	s.slow.stop()
	s.hung.release()
	if s.conv != nil {
		s.conv.close()
	}
}

// changed has all followers ask again.
func (s *session) changed() {
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	for _, f := range s.followers {
		f.Changed()
	}
}

// standing asks the server what it is, unless somebody else has just done so, but not before notBefore.
func (s *session) standing(ctx context.Context, notBefore time.Time, limit *LimitReport) (election.Standing, error) {
	if err := ctx.Err(); err != nil {
		return election.Standing{}, err
	}
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return election.Standing{}, ctx.Err()
	}
	defer func() { <-s.turn }()
	defer func() { limit.setIf(s.full) }()
	if s.at.After(notBefore) && time.Since(s.at) < election.SharedFor && (s.err != nil || !s.conv.ended()) { // a server that has just ended the session may stop
		return s.last, s.err
	}
	before := s.last
	s.at = time.Now()
	s.last, s.err = s.ask(ctx)
	s.last.Session = s.lost
	switch {
	case s.err != nil && ctx.Err() != nil:
		s.at = time.Time{} // it may have ended for a reason of the caller's
	case s.err == nil:
		s.bye = nil
		s.role = s.last.Role
		s.last.Stranded = s.successor.note(s.last)
		if before.Role != s.last.Role {
			s.changed()
		}
	}
	return s.last, s.err
}

// ask asks in the conversation under way. If that has ended, it begins another one.
func (s *session) ask(ctx context.Context) (election.Standing, error) {
	for repeated := false; ; {
		begun := s.conv != nil && !s.conv.ended()
		connect := s.begin
		if begun {
			connect = s.renew
		}
		start := time.Now()
		if err := connect(ctx); err != nil {
			s.stall.release()
			if begun && s.stillServes(ctx) {
				err = failure.Responding(err)
			}
			return election.Standing{}, err
		}
		if s.stall.blocks(ctx) {
			s.conv.end(0)
			return election.Standing{}, failure.Responding(ctx.Err())
		}
		queries, cancel := afterLogin(ctx, time.Since(start))
		st, err := s.query(queries)
		cancel()
		if errors.Is(err, errRoleChanged) && !repeated {
			repeated = true
			continue
		}
		if err == nil || errors.Is(err, failure.ErrRoleUnknown) {
			s.stall.reset()
			return st, err
		}
		if !begun && failure.IsTimeout(err) { // the login has succeeded, as with a pooler whose connections are all busy
			s.stall.keep(unansweredQuery{s.conv}, 0)
			s.conv = nil
			s.bye = nil
			s.hungUp = false
			return st, failure.Responding(err)
		}
		s.conv.end(0) // a silent server must not delay the result
		if !begun || ctx.Err() != nil {
			return st, err
		}
	}
}

// query sends the queries of a probe.
func (s *session) query(ctx context.Context) (election.Standing, error) {
	return s.login.standing(dialog{
		ask:    func(question []byte) (answer, error) { return s.conv.ask(ctx, question) },
		try:    func(question []byte) (answer, error) { return s.try(ctx, question) },
		prefer: func(question []byte) (answer, error) { return s.prefer(ctx, question) },
	})
}

// stillServes reports whether a server that admits no new session works as before in the open one.
func (s *session) stillServes(ctx context.Context) bool {
	deadline, limited := ctx.Deadline()
	if ctx.Err() != nil || (limited && time.Until(deadline) <= 0) || s.conv.ended() {
		return false
	}
	st, err := s.query(ctx)
	if err != nil && !errors.Is(err, failure.ErrRoleUnknown) {
		s.conv.end(0)
	}
	return err == nil && st.Role == s.role && st.Fault == nil && !st.Minority
}

// try sends an optional query, unless the server has recently refused it.
func (s *session) try(ctx context.Context, question []byte) (answer, error) {
	if r := s.refused[string(question)]; time.Now().Before(r.until) {
		return r.answer, nil
	}
	a, err := s.conv.ask(ctx, question)
	if a.refusal == nil || errors.As(err, new(*failure.RoleError)) {
		return a, err
	}
	s.noteRefusal(question, a)
	return a, nil
}

// prefer sends a query, unless the server has recently called it unsupported.
func (s *session) prefer(ctx context.Context, question []byte) (answer, error) {
	if r := s.refused[string(question)]; time.Now().Before(r.until) {
		return r.answer, r.answer.refusal
	}
	a, err := s.conv.ask(ctx, question)
	if a.unsupported {
		s.noteRefusal(question, a)
	}
	return a, err
}

func (s *session) noteRefusal(question []byte, a answer) {
	if s.refused == nil {
		s.refused = make(map[string]refusal)
	}
	s.refused[string(question)] = refusal{a, time.Now().Add(refusalPause)}
}

// mustRenew reports whether a new login is due. A pooler that is pointed at another server keeps open sessions on the
// former one. If the primary has several addresses, clients write to both servers until a login shows that.
func (s *session) mustRenew() bool {
	early := s.hasTwin.Load() && !s.denied && !s.full && time.Since(s.begun) >= shortSessionLifetime
	return early || !time.Now().Before(s.renewAt)
}

// renew replaces the conversation if that is due. If the server only refuses the account, for example at its connection limit, the old
// conversation continues. After any other failure, each probe tries again.
func (s *session) renew(ctx context.Context) error {
	if !s.mustRenew() {
		return nil
	}
	if s.overdue || s.slow.timeout != nil { // the old conversation needs time too
		var cancel context.CancelFunc
		ctx, cancel = withHalfTime(ctx)
		defer cancel()
	}
	conv, err := s.connect(ctx)
	s.overdue = failure.IsTimeout(err)
	switch {
	case errors.As(err, new(pendingLoginError)) && !s.slow.failed:
		return nil
	case err == nil:
		s.successor.askOld(ctx, s.login, s.conv)
		if s.conv.ended() {
			s.lost++
		}
		s.conv.close()
		s.start(conv)
	case s.full, errors.Is(err, errDropped):
		s.full = true
		s.renewAt = time.Now().Add(sessionLifetime)
		return nil
	case errors.Is(err, failure.ErrRoleUnknown):
		s.renewAt, s.denied = time.Now().Add(refusalPause), true
		return nil
	case s.denied && errors.Is(err, failure.ErrLoginUnanswered):
		s.renewAt = time.Now().Add(refusalPause) // this probe fails, and the next one uses the old conversation
	case errors.As(err, new(*failure.RoleError)):
		s.conv.end(0) // the server is shutting down, and may wait for this session
	}
	return err
}

// connect logs in, and records whether the server rejects the account.
func (s *session) connect(ctx context.Context) (*conversation, error) {
	if time.Now().Before(s.retryAt) {
		return nil, s.loginErr
	}
	r := s.slow.run(ctx, s.addr, s.logIn)
	conv, err := r.conv, r.err
	if errors.As(err, new(pendingLoginError)) {
		return nil, err
	}
	s.full = errors.Is(err, failure.ErrFull) && !errors.Is(err, errAccountFull)
	if failure.IsRejection(err) {
		s.loginErr, s.retryAt = err, time.Now().Add(rejectionPause)
	}
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	if errors.Is(err, failure.ErrRoleUnknown) && !errors.Is(err, failure.ErrFull) && !errors.Is(err, errBusy) {
		s.rejection = strings.TrimPrefix(err.Error(), failure.ErrRoleUnknown.Error()+": ")
	} else if !errors.Is(err, failure.ErrLoginUnanswered) {
		s.rejection = ""
	}
	return conv, err
}

// logIn may run without the turn, but only one call runs at a time.
func (s *session) logIn(ctx context.Context) (r loginResult) {
	r.err = s.hung.attempt(ctx, Request{Addr: s.addr}, func(req Request) (err error) {
		r.conv, err = s.choice.connect(ctx, req, s.login)
		return err
	})
	if !failure.Classify(r.err).Responds { // the server has not admitted the connection
		s.hung.reset()
	}
	return r
}

// rejection returns why a server has rejected the last login, or "".
func (a *Sessions) rejection(addr netip.AddrPort, l login) string {
	s := a.use(addr, l, nil)
	defer a.leave(s, nil)
	a.mu.Lock()
	defer a.mu.Unlock()
	return s.rejection
}

// start makes a conversation the current one.
func (s *session) start(conv *conversation) {
	lifetime := sessionLifetime
	if resetsErrorCount(s.login) {
		lifetime = shortSessionLifetime
	}
	s.conv, s.renewAt, s.denied = conv, time.Now().Add(lifetime), false
	s.begun, s.overdue = time.Now(), false
	conv.start(s.changed)
}

// begin logs in. A server that has said goodbye and lets nobody in has stopped.
func (s *session) begin(ctx context.Context) error {
	if s.conv != nil {
		s.conv.close()
		s.hungUp = s.conv.hungUp
		s.bye, s.conv = s.conv.err, nil
	}
	conv, err := s.connect(ctx)
	if err == nil {
		s.lost++
		s.start(conv)
		return nil
	}
	if failure.IsTimeout(err) && !errors.Is(err, failure.ErrConnect) {
		err = failure.Hanging(err)
	}
	if s.hungUp {
		err = failure.AfterHangUp(err)
	}
	var says *failure.RoleError
	if errors.As(err, &says) || errors.Is(err, failure.ErrRoleUnknown) || ctx.Err() != nil || !errors.As(s.bye, &says) {
		return err
	}
	return &failure.RoleError{Reason: says.Reason, Stopping: says.Stopping, Refused: errors.Is(err, syscall.ECONNREFUSED)}
}

// A conversation is a connection on which a server answers one question after the other. It is read all the time, so
// that its end is noticed at once.
type conversation struct {
	conn     net.Conn
	r        *bufio.Reader
	read     func(r *bufio.Reader) (answer, error) // reads one answer; an error ends the conversation
	farewell []byte                                // sent before the connection is closed

	answers chan answer   // capacity 1
	closed  chan struct{} // by close
	over    chan struct{} // closed when the reader has ended; err is set before
	err     error
	hungUp  bool // the server has closed the connection first; a firewall would reset it. It is set like err.
}

// start begins to read. ended is called if the server ends the conversation.
func (c *conversation) start(ended func()) {
	c.answers, c.closed, c.over = make(chan answer, 1), make(chan struct{}), make(chan struct{})
	go func() {
		c.err = failure.ContainProbe(c.conn.RemoteAddr(), c.readAnswers)
		select {
		case <-c.closed:
			close(c.over)
		default:
			c.hungUp = errors.Is(c.err, io.EOF) || errors.Is(c.err, io.ErrUnexpectedEOF)
			close(c.over)
			failure.Contain(c.conn.RemoteAddr(), ended)
		}
	}()
}

// readAnswers passes on the answers until the conversation ends, and returns the reason.
func (c *conversation) readAnswers() error {
	for {
		a, err := c.read(c.r)
		if err != nil {
			return err
		}
		select {
		case c.answers <- a:
		default:
			return errors.New("the server answers without being asked")
		}
	}
}

// ended reports whether no more answers will come.
func (c *conversation) ended() bool {
	select {
	case <-c.over:
		return true
	default:
		return false
	}
}

// close ends the conversation, and gives the server a moment to close its side first.
func (c *conversation) close() { c.end(farewellTimeout) }

const farewellTimeout = 100 * time.Millisecond

// end sends the farewell, waits up to patience for the server to close, and closes the connection.
func (c *conversation) end(patience time.Duration) {
	select {
	case <-c.closed:
		return
	default:
	}
	close(c.closed)
	_ = c.conn.SetWriteDeadline(time.Now().Add(farewellTimeout))
	if len(c.farewell) > 0 && !c.ended() {
		if _, err := c.conn.Write(c.farewell); err == nil {
			_ = c.conn.SetReadDeadline(time.Now().Add(patience))
			<-c.over
		}
	}
	c.conn.Close()
	<-c.over
}

// ask sends a question and waits for the answer.
func (c *conversation) ask(ctx context.Context, question []byte) (answer, error) {
	if len(c.answers) > 0 {
		return answer{}, errors.New("the server answers without being asked")
	}
	deadline, _ := ctx.Deadline()
	_ = c.conn.SetWriteDeadline(deadline) // fails only if it is closed, as Write then does
	if err := write(c.conn, "a question", question); err != nil {
		return answer{}, err
	}
	select {
	case a := <-c.answers:
		return a, a.refusal
	case <-c.over:
		return answer{}, fmt.Errorf("read the answer: %w", failure.Reason(c.err))
	case <-ctx.Done():
		return answer{}, ctx.Err()
	}
}
