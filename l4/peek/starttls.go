package peek

import (
	"bytes"
	"errors"
	"strings"
)

// StartTLS is a protocol whose clients ask for TLS in plain text before they send a ClientHello. weir answers in place
// of the server, and asks the server in place of the client once it knows which one that is.
type StartTLS uint8

// The protocols; the zero value is none.
const (
	SMTP StartTLS = iota + 1
	IMAP
	POP3
	LDAP
	MySQL
	FTP
	XMPP
	RDP
)

// StartTLSNames has the protocols by name.
var StartTLSNames = map[string]StartTLS{"smtp": SMTP, "imap": IMAP, "pop3": POP3, "ldap": LDAP, "mysql": MySQL, "ftp": FTP, "xmpp": XMPP, "rdp": RDP}

var (
	// ErrNotStartTLS means that bytes do not belong to the protocol.
	ErrNotStartTLS = errors.New("not a request for TLS")
	// ErrPlain means that the client goes on without TLS. The connection ends after the response, which says that it must not.
	ErrPlain = errors.New("a client without TLS")
	// ErrQuit means that the client has said goodbye. The connection ends after the response.
	ErrQuit = errors.New("the client has ended the session")
)

// maxCommand is the maximum length of a line or message before TLS.
const maxCommand = 1000

const (
	smtpGreeting = "220 ready\r\n"
	imapGreeting = "* OK [CAPABILITY IMAP4rev1 STARTTLS LOGINDISABLED] ready\r\n"
	popGreeting  = "+OK ready\r\n"
)

// mysqlGreeting is the first packet of a server: version, thread, nonce, capabilities, and the method of the login. The
// client's response to this nonce is useless to the real server. That server asks again with its own, because it gets the
// response to caching_sha2_password and either has the account under another method or finds the response wrong.
var mysqlGreeting = mysqlPacket(0, "\x0a8.0.40\x00"+"\x00\x00\x00\x00"+"weir-non\x00"+
	"\x9f\xbf"+"\x21"+"\x02\x00"+"\x7f\x00"+ // capabilities that every server since MySQL 5.6 and MariaDB 10.0 has
	"\x15"+strings.Repeat("\x00", 10)+"ce-of-weir!!\x00"+"caching_sha2_password\x00")

func mysqlPacket(sequence byte, payload string) string {
	return string([]byte{byte(len(payload)), byte(len(payload) >> 8), 0, sequence}) + payload
}

// mysqlRequestSize is the length of a request for TLS: a header, and a login that ends before the user name.
const mysqlRequestSize = 4 + 32

// Greeting returns what a server says before the client does; empty = nothing.
func (p StartTLS) Greeting() string {
	switch p {
	case SMTP, FTP:
		return smtpGreeting
	case IMAP:
		return imapGreeting
	case POP3:
		return popGreeting
	case MySQL:
		return mysqlGreeting
	}
	return ""
}

// Answer returns the response to the client's message at the start of b, which has n bytes. After the response to a request for TLS,
// begins is true and the client sends a ClientHello. The error is ErrShort or ErrNotStartTLS, and ErrPlain or ErrQuit after a response.
func (p StartTLS) Answer(b []byte) (response string, n int, begins bool, err error) {
	switch p {
	case LDAP:
		return answerLDAP(b)
	case MySQL:
		return answerMySQL(b)
	case XMPP:
		return answerXMPP(b)
	case RDP:
		return answerRDP(b)
	}
	end := bytes.IndexByte(b, '\n')
	switch {
	case end < 0 && len(b) <= maxCommand:
		return "", 0, false, ErrShort
	case end < 0 || end > maxCommand:
		return "", 0, false, ErrNotStartTLS
	}
	line := strings.TrimSuffix(string(b[:end]), "\r")
	tag := ""
	if p == IMAP {
		tag, line, _ = strings.Cut(line, " ")
		if tag == "" || strings.ContainsFunc(tag, func(r rune) bool { return r <= ' ' || r > '~' || r == '+' }) {
			return "", 0, false, ErrNotStartTLS
		}
	}
	word, _, _ := strings.Cut(strings.ToUpper(line), " ")
	if (word == "QUIT" && p != IMAP) || (word == "LOGOUT" && p == IMAP) {
		err = ErrQuit
	}
	switch p {
	case SMTP:
		response, begins = answerSMTP(word)
	case FTP:
		response, begins = answerFTP(strings.ToUpper(line))
	case IMAP:
		response, begins = answerIMAP(tag, word)
	case POP3:
		response, begins = answerPOP3(word)
	}
	return response, end + 1, begins, err
}

func answerSMTP(command string) (response string, begins bool) {
	switch command {
	case "EHLO":
		return "250-weir\r\n250 STARTTLS\r\n", false
	case "HELO", "NOOP", "RSET":
		return "250 OK\r\n", false
	case "STARTTLS":
		return "220 begin TLS\r\n", true
	case "QUIT":
		return "221 bye\r\n", false
	}
	return "530 5.7.0 must issue a STARTTLS command first\r\n", false
}

// answerFTP answers the commands that come before a login (RFC 959, RFC 4217).
func answerFTP(command string) (response string, begins bool) {
	switch command {
	case "AUTH TLS", "AUTH TLS-C", "AUTH SSL":
		return "234 begin TLS\r\n", true
	case "FEAT":
		return "211-Features:\r\n AUTH TLS\r\n PBSZ\r\n PROT\r\n211 End\r\n", false
	case "NOOP":
		return "200 OK\r\n", false
	case "QUIT":
		return "221 bye\r\n", false
	}
	return "530 use AUTH TLS first\r\n", false
}

func answerIMAP(tag, command string) (response string, begins bool) {
	switch command {
	case "CAPABILITY":
		return "* CAPABILITY IMAP4rev1 STARTTLS LOGINDISABLED\r\n" + tag + " OK done\r\n", false
	case "NOOP":
		return tag + " OK done\r\n", false
	case "STARTTLS":
		return tag + " OK begin TLS\r\n", true
	case "LOGOUT":
		return "* BYE\r\n" + tag + " OK bye\r\n", false
	}
	return tag + " NO [PRIVACYREQUIRED] use STARTTLS first\r\n", false
}

func answerPOP3(command string) (response string, begins bool) {
	switch command {
	case "CAPA":
		return "+OK\r\nSTLS\r\n.\r\n", false
	case "STLS":
		return "+OK begin TLS\r\n", true
	case "QUIT":
		return "+OK bye\r\n", false
	}
	return "-ERR use STLS first\r\n", false
}

// answerMySQL accepts only the request for TLS, which has no response.
func answerMySQL(b []byte) (response string, n int, begins bool, err error) {
	const sslFlag = 8 // in the second byte of the capabilities
	if len(b) < 4 {
		return "", 0, false, ErrShort
	}
	n = 4 + int(b[0]) + int(b[1])<<8
	switch {
	case n < mysqlRequestSize || n > maxCommand || b[2] != 0 || b[3] != 1:
		return "", 0, false, ErrNotStartTLS
	case len(b) < n:
		return "", 0, false, ErrShort
	case n == mysqlRequestSize && b[5]&sslFlag != 0:
		return "", n, true, nil
	}
	return mysqlPacket(2, "\xff\x57\x0c#HY000connections without TLS are not accepted"), n, false, ErrPlain // error 3159
}

// A Step leads to TLS at a server.
type Step struct {
	Send string // may be empty; for MySQL the request has to be filled in
	// Reply checks the server's reply, all of which b must have. The error is ErrShort or ErrNotStartTLS. nil = there is none.
	Reply func(b []byte) error
}

// ServerNameHere stands for the server name in what is sent.
const ServerNameHere = "{name}"

// Steps returns the steps from a new connection to the ClientHello. The first one of a server that speaks first is its greeting.
func (p StartTLS) Steps() []Step { return startTLSSteps[p] }

var startTLSSteps = [...][]Step{
	SMTP:  {{"", replySMTP}, {"EHLO weir\r\n", replySMTP}, {"STARTTLS\r\n", replySMTP}},
	IMAP:  {{"", replyLine("* OK")}, {"w STARTTLS\r\n", replyLine("w OK")}},
	POP3:  {{"", replyLine("+OK")}, {"STLS\r\n", replyLine("+OK")}},
	LDAP:  {{"\x30\x1d\x02\x01\x01" + ldapRequest, replyLDAP}},
	FTP:   {{"", replyFTP}, {"AUTH TLS\r\n", replyFTP}},
	XMPP:  {{xmppStream + " to='" + ServerNameHere + "'>", replyXMPP("<starttls", "</stream:features>")}, {"<starttls" + xmppTLS + "/>", replyXMPP("<proceed", "<proceed")}},
	RDP:   {{string(RDPRequest{}.Message()), replyRDP}},                          // with what the client has asked for
	MySQL: {{"", replyMySQL}, {mysqlPacket(1, strings.Repeat("\x00", 32)), nil}}, // with what the client has sent
}

// replySMTP accepts 2xx. All lines but the last have a hyphen after the code.
func replySMTP(b []byte) error {
	if len(b) > 0 && b[0] != '2' {
		return ErrNotStartTLS
	}
	last, ok := lastLine(b)
	switch {
	case !ok, len(last) >= 4 && last[3] == '-':
		return ErrShort
	case len(last) < 3:
		return ErrNotStartTLS
	}
	return nil
}

// replyFTP accepts 2xx. The last line begins with the code of the first and a space, whatever is between them.
func replyFTP(b []byte) error {
	last, ok := lastLine(b)
	switch {
	case len(b) > 0 && b[0] != '2':
		return ErrNotStartTLS
	case !ok || len(last) < 4 || string(last[:3]) != string(b[:3]) || last[3] != ' ':
		return ErrShort
	}
	return nil
}

// replyLine accepts a last line that begins with a text. Lines before it may have news, as IMAP's with an asterisk.
func replyLine(begin string) func([]byte) error {
	return func(b []byte) error {
		last, ok := lastLine(b)
		switch {
		case !ok:
			return ErrShort
		case bytes.HasPrefix(last, []byte(begin)):
			return nil
		case bytes.HasPrefix(last, []byte("*")) && begin[0] != '*':
			return ErrShort
		}
		return ErrNotStartTLS
	}
}

// lastLine returns the last line of b without its end, if b has complete lines only.
func lastLine(b []byte) ([]byte, bool) {
	line, ok := bytes.CutSuffix(b, []byte("\n"))
	if !ok || len(bytes.TrimSpace(line)) == 0 {
		return nil, false
	}
	return line[bytes.LastIndexByte(line, '\n')+1:], true
}

// replyMySQL accepts a greeting of version 10.
func replyMySQL(b []byte) error {
	switch {
	case len(b) < 5 || len(b) < 4+int(b[0])+int(b[1])<<8:
		return ErrShort
	case b[2] != 0 || b[4] != 10:
		return ErrNotStartTLS
	}
	return nil
}
