package peek

import (
	"bytes"
	"errors"
	"strings"
	"testing"
)

func TestStartTLSAnswers(t *testing.T) {
	ldap := "\x30\x1d\x02\x01\x07\x77\x18\x80\x161.3.6.1.4.1.1466.20037"
	windows := "\x30\x84\x00\x00\x00\x21\x02\x01\x07\x77\x84\x00\x00\x00\x18\x80\x161.3.6.1.4.1.1466.20037"
	mysql := "\x20\x00\x00\x01\x05\xae\x0f\x00\x00\x00\x00\x01\x21" + strings.Repeat("\x00", 23)
	const rdpHello = "\x03\x00\x00\x2b\x26\xe0\x00\x00\x00\x00\x00Cookie: mstshash=alice\r\n\x01\x00\x08\x00\x0b\x00\x00\x00"
	for _, tt := range []struct {
		protocol StartTLS
		said     string
		response string // its beginning
		begins   bool
		err      error
	}{
		{SMTP, "EHLO a.test\r\n", "250-weir\r\n250 STARTTLS\r\n", false, nil},
		{SMTP, "starttls\r\n", "220 ", true, nil},
		{SMTP, "MAIL FROM:<a@a.test>\r\n", "530 5.7.0", false, nil},
		{SMTP, "QUIT\r\n", "221 ", false, ErrQuit},
		{SMTP, "EHLO a", "", false, ErrShort},
		{SMTP, strings.Repeat("x", maxCommand+1), "", false, ErrNotStartTLS},
		{IMAP, "a1 CAPABILITY\r\n", "* CAPABILITY IMAP4rev1 STARTTLS LOGINDISABLED\r\na1 OK", false, nil},
		{IMAP, "a2 STARTTLS\r\n", "a2 OK", true, nil},
		{IMAP, "a3 LOGIN alice secret\r\n", "a3 NO", false, nil},
		{IMAP, "a4 LOGOUT\r\n", "* BYE\r\na4 OK", false, ErrQuit},
		{IMAP, " STARTTLS\r\n", "", false, ErrNotStartTLS},
		{POP3, "CAPA\r\n", "+OK\r\nSTLS\r\n.\r\n", false, nil},
		{POP3, "STLS\r\n", "+OK", true, nil},
		{POP3, "USER alice\r\n", "-ERR", false, nil},
		{LDAP, ldap, "\x30\x0c\x02\x01\x07\x78\x07\x0a\x01\x00", true, nil},
		{LDAP, ldap[:20], "", false, ErrShort},
		{LDAP, windows, "\x30\x0c\x02\x01\x07\x78\x07\x0a\x01\x00", true, nil},
		{LDAP, windows[:9], "", false, ErrShort},
		{LDAP, "\x30\x0c\x02\x01\x01\x60\x07\x02\x01\x03\x04\x00\x80\x00", "\x30\x1e\x02\x01\x01\x61\x19\x0a\x01\x0d", false, nil}, // a login
		{LDAP, "\x30\x05\x02\x01\x02\x42\x00", "", false, ErrQuit},
		{LDAP, "\x30\x06\x02\x01\x02\x50\x01\x01", "", false, nil}, // nobody answers an abandon request
		{LDAP, "\x30\x84\xff\xff\xff\xff", "", false, ErrNotStartTLS},
		{LDAP, "\x16\x03\x01", "", false, ErrNotStartTLS}, // TLS at once
		{FTP, "AUTH TLS\r\n", "234 ", true, nil},
		{FTP, "FEAT\r\n", "211-", false, nil},
		{FTP, "USER alice\r\n", "530 ", false, nil},
		{XMPP, "<?xml version='1.0'?>", "", false, nil},
		{XMPP, "\n<stream:stream xmlns='jabber:client' to='a.test' version='1.0'>", "<?xml version='1.0'?><stream:stream ", false, nil},
		{XMPP, "<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>", "<proceed ", true, nil},
		{XMPP, "<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'></starttls>", "<proceed ", true, nil},
		{XMPP, "<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'></start", "", false, ErrShort},
		{XMPP, "<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'><auth xmlns=", "", false, ErrNotStartTLS},
		{XMPP, "<auth mechanism='PLAIN'>", "<stream:error>", false, ErrPlain},
		{XMPP, "</stream:stream>", "</stream:stream>", false, ErrQuit},
		{XMPP, "EHLO a", "", false, ErrNotStartTLS},
		{RDP, rdpHello, "\x03\x00\x00\x13\x0e\xd0\x00\x00\x00\x00\x00\x02\x00\x08\x00\x08\x00\x00\x00", true, nil},
		{RDP, rdpHello[:30], "", false, ErrShort},
		{RDP, "\x03\x00\x00\x0b\x06\xe0\x00\x00\x00\x00\x00", rdpNeedsTLS, false, ErrPlain}, // of the last century
		{RDP, "\x03\x00\x00\x0b\x07\xe0\x00\x00\x00\x00\x00", "", false, ErrNotStartTLS},
		{RDP, "\x16\x03\x01", "", false, ErrNotStartTLS}, // TLS at once
		{MySQL, mysql, "", true, nil},
		{MySQL, mysql[:9], "", false, ErrShort},
		{MySQL, "\x22" + mysql[1:] + "a\x00", "\x31\x00\x00\x02\xff\x57\x0c#HY000", false, ErrPlain}, // a login
		{MySQL, "\x20\x00\x00\x00" + mysql[4:], "", false, ErrNotStartTLS},
	} {
		response, n, begins, err := tt.protocol.Answer([]byte(tt.said))
		if !strings.HasPrefix(response, tt.response) || begins != tt.begins || !errors.Is(err, tt.err) || ((err == nil || errors.Is(err, ErrQuit)) && n != len(tt.said)) {
			t.Errorf("%q: %q, %d bytes, begins %t, %v", tt.said, response, n, begins, err)
		}
	}
}

// TestStartTLSReplies checks that a reply is complete exactly once its last byte is there.
func TestStartTLSReplies(t *testing.T) {
	for _, tt := range []struct {
		protocol StartTLS
		step     int
		reply    string
		ok       bool
	}{
		{SMTP, 0, "220 mail.test ESMTP\r\n", true},
		{SMTP, 0, "554 no\r\n", false},
		{SMTP, 1, "250-mail.test\r\n250-SIZE 1000\r\n250 STARTTLS\r\n", true},
		{IMAP, 0, "* OK [CAPABILITY IMAP4rev1] ready\r\n", true},
		{IMAP, 0, "* BYE\r\n", false},
		{IMAP, 1, "w OK\r\n", true},
		{IMAP, 1, "* CAPABILITY IMAP4rev1\r\nw OK\r\n", true},
		{IMAP, 1, "w BAD\r\n", false},
		{POP3, 1, "+OK\r\n", true},
		{POP3, 1, "-ERR\r\n", false},
		{POP3, 1, "-ERR\n\n", false},
		{FTP, 0, "220-welcome\r\n to files\r\n220-of a.test\r\n220 ready\r\n", true},
		{FTP, 1, "234 go\r\n", true},
		{FTP, 1, "530 no\r\n", false},
		{XMPP, 0, "<stream:stream id='1'><stream:features><starttls></starttls></stream:features>", true},
		{XMPP, 0, "<stream:stream id='1'><stream:error></stream:error>", false},
		{XMPP, 1, "<proceed xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>", true},
		{XMPP, 1, "<failure/>", false},
		{LDAP, 0, "\x30\x0c\x02\x01\x01\x78\x07\x0a\x01\x00\x04\x00\x04\x00", true},
		{LDAP, 0, "\x30\x0c\x02\x01\x01\x78\x07\x0a\x01\x02\x04\x00\x04\x00", false},
		{LDAP, 0, "\x30\x84\x00\x00\x00\x28\x02\x01\x01\x78\x84\x00\x00\x00\x1f\x0a\x01\x00\x04\x00\x04\x00\x8a\x16" + ldapStartTLS, true}, // Active Directory
		{RDP, 0, string(RDPChoice{Protocol: rdpNLA}.Message()), true},
		{RDP, 0, rdpNeedsTLS, false},
		{MySQL, 0, MySQL.Greeting(), true},
		{MySQL, 0, "\x09\x00\x00\x00\xff\x10\x04blocked", false},
	} {
		check := tt.protocol.Steps()[tt.step].Reply
		if err := check([]byte(tt.reply)); (err == nil) != tt.ok || errors.Is(err, ErrShort) {
			t.Errorf("%q: %v", tt.reply, err)
		}
		for n := range tt.reply {
			if err := check([]byte(tt.reply[:n])); err == nil || (tt.ok && !errors.Is(err, ErrShort)) {
				t.Errorf("%q: %v", tt.reply[:n], err)
			}
		}
	}
}

func FuzzStartTLS(f *testing.F) {
	f.Add(uint8(SMTP), []byte("EHLO a\r\nSTARTTLS\r\n"))
	f.Add(uint8(LDAP), []byte("\x30\x1d\x02\x01\x07\x77\x18\x80\x161.3.6.1.4.1.1466.20037"))
	f.Fuzz(func(t *testing.T, protocol uint8, b []byte) {
		p := StartTLS(protocol)%RDP + 1
		if domain := StreamDomain(b); bytes.ContainsAny(domain, "<'&") {
			t.Fatalf("domain %q", domain)
		}
		_, n, begins, err := p.Answer(b)
		if n > len(b) || (err == nil && n == 0) || (begins && err != nil) {
			t.Fatalf("%d bytes, begins %t, %v", n, begins, err)
		}
		for _, step := range p.Steps() {
			if step.Reply != nil && step.Reply(b) == nil && len(b) == 0 {
				t.Fatal("nothing is a reply")
			}
		}
	})
}
