//go:build system

package e2e_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// browserPage is a page in a headless Chromium, driven by the DevTools protocol over a pipe.
type browserPage struct {
	t       *testing.T
	to      *os.File
	session string // of the page; empty while there is none
	loaded  chan struct{}

	mu       sync.Mutex
	last     int
	waiting  map[int]chan devtoolsMessage
	problems []string // errors in the console, violations of the content security policy included
}

// devtoolsMessage is a response or an event.
type devtoolsMessage struct {
	ID     int             `json:"id"`
	Method string          `json:"method"`
	Params json.RawMessage `json:"params"`
	Result json.RawMessage `json:"result"`
	Error  *struct {
		Message string `json:"message"`
	} `json:"error"`
}

// openPage opens a URL. The browser ends with the test.
func openPage(t *testing.T, url string) *browserPage {
	t.Helper()
	in, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	from, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{
		"--headless=new", "--remote-debugging-pipe", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--user-data-dir=" + t.TempDir(), "--window-size=1400,900",
	}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // Chromium does not start as root otherwise
	}
	cmd := exec.Command(weirtest.Tool(t, "chromium"), args...)
	cmd.ExtraFiles = []*os.File{in, out} // descriptors 3 and 4
	// With a pipe, Wait also waits for the browser's children, which write to the profile directory until they exit.
	cmd.Stderr, cmd.WaitDelay = io.Discard, 10*time.Second
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	in.Close()
	out.Close()
	p := &browserPage{t: t, to: to, loaded: make(chan struct{}, 1), waiting: make(map[int]chan devtoolsMessage)}
	read := make(chan struct{})
	go func() {
		defer close(read)
		p.read(bufio.NewReader(from))
	}()
	t.Cleanup(func() {
		to.Close() // Chromium ends when its pipe does
		_ = cmd.Wait()
		<-read
		from.Close()
	})
	var target struct{ TargetID string }
	p.call("Target.createTarget", map[string]any{"url": "about:blank"}, &target)
	var attached struct{ SessionID string }
	p.call("Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &attached)
	p.session = attached.SessionID
	for _, domain := range []string{"Runtime", "Log", "Page"} {
		p.call(domain+".enable", nil, nil)
	}
	p.call("Page.navigate", map[string]any{"url": url}, nil)
	within(t, p.loaded, "the page is loaded")
	return p
}

func (p *browserPage) read(r *bufio.Reader) {
	for {
		text, err := r.ReadBytes(0)
		if err != nil {
			return
		}
		var m devtoolsMessage
		if json.Unmarshal(text[:len(text)-1], &m) != nil {
			continue
		}
		p.mu.Lock()
		switch m.Method {
		case "":
			if waiting := p.waiting[m.ID]; waiting != nil {
				delete(p.waiting, m.ID)
				waiting <- m
			}
		case "Page.loadEventFired":
			p.loaded <- struct{}{}
		case "Runtime.exceptionThrown":
			p.problems = append(p.problems, string(m.Params))
		case "Runtime.consoleAPICalled", "Log.entryAdded":
			if text := string(m.Params); strings.Contains(text, `"type":"error"`) || strings.Contains(text, `"level":"error"`) {
				p.problems = append(p.problems, text)
			}
		}
		p.mu.Unlock()
	}
}

// call sends a command and waits for the response.
func (p *browserPage) call(method string, params map[string]any, result any) {
	p.t.Helper()
	done := make(chan devtoolsMessage, 1)
	p.mu.Lock()
	p.last++
	message := map[string]any{"id": p.last, "method": method, "params": params}
	if params == nil {
		message["params"] = map[string]any{}
	}
	if p.session != "" {
		message["sessionId"] = p.session
	}
	p.waiting[p.last] = done
	text, err := json.Marshal(message)
	if err == nil {
		_, err = p.to.Write(append(text, 0))
	}
	p.mu.Unlock()
	if err != nil {
		p.t.Fatalf("%s: %v", method, err)
	}
	select {
	case m := <-done:
		if m.Error != nil {
			p.t.Fatalf("%s: %s", method, m.Error.Message)
		}
		if result == nil {
			return
		}
		if err := json.Unmarshal(m.Result, result); err != nil {
			p.t.Fatalf("%s: %v", method, err)
		}
	case <-time.After(soon):
		p.t.Fatalf("%s: no response after %v", method, soon)
	}
}

// eval returns the value of an expression, or what its promise becomes.
func (p *browserPage) eval(expression string) any {
	p.t.Helper()
	var got struct {
		Result           struct{ Value any }
		ExceptionDetails json.RawMessage
	}
	p.call("Runtime.evaluate", map[string]any{"expression": expression, "awaitPromise": true, "returnByValue": true}, &got)
	if got.ExceptionDetails != nil {
		p.t.Fatalf("%s: %s", expression, got.ExceptionDetails)
	}
	return got.Result.Value
}

// await waits until an expression is true. It is evaluated whenever the page or the focus has changed.
func (p *browserPage) await(condition string) {
	p.t.Helper()
	seen := p.eval(fmt.Sprintf(`new Promise((done) => {
		const late = setTimeout(() => done(false), %d);
		const look = () => { if (%s) { clearTimeout(late); changes.disconnect(); removeEventListener('focusin', look); done(true); } };
		const changes = new MutationObserver(look);
		changes.observe(document, { subtree: true, childList: true, characterData: true, attributes: true });
		addEventListener('focusin', look);
		look();
	})`, (soon - time.Second).Milliseconds(), condition))
	if seen != true {
		p.t.Fatalf("still not: %s\nthe page says: %v", condition, p.eval("document.body.innerText"))
	}
}

// press presses a key: Tab, Enter, Escape or a character.
func (p *browserPage) press(key string) {
	p.t.Helper()
	event := map[string]any{"type": "keyDown", "key": key, "code": key}
	switch key {
	case "Tab":
		event["windowsVirtualKeyCode"] = 9
	case "Enter":
		event["windowsVirtualKeyCode"], event["text"] = 13, "\r"
	case "Escape":
		event["windowsVirtualKeyCode"] = 27
	default:
		event["text"] = key
	}
	p.call("Input.dispatchKeyEvent", event, nil)
	event["type"] = "keyUp"
	delete(event, "text")
	p.call("Input.dispatchKeyEvent", event, nil)
}

// tabTo presses Tab until an element of an area whose text or label begins like this has the focus.
func (p *browserPage) tabTo(area, name string) {
	p.t.Helper()
	for range 200 {
		p.press("Tab")
		if p.eval(fmt.Sprintf("!!document.activeElement.closest(%q) && (document.activeElement.ariaLabel ?? document.activeElement.textContent).startsWith(%q)", area, name)) == true {
			return
		}
	}
	p.t.Fatalf("the Tab key does not lead to %q in %s", name, area)
}

// typeText types into the field that has the focus.
func (p *browserPage) typeText(text string) {
	p.t.Helper()
	p.call("Input.insertText", map[string]any{"text": text}, nil)
}

// click clicks with the mouse on the element of an area whose text or label begins like this, once it exists.
func (p *browserPage) click(area, name string) {
	p.t.Helper()
	element := fmt.Sprintf("[...document.querySelectorAll(%q)].find((e) => (e.ariaLabel ?? e.textContent).startsWith(%q))",
		area+" :is(button, label)", name)
	p.await(element)
	at := p.eval(`((e) => {
		e.scrollIntoView({ block: "center", inline: "center" });
		const box = (e.control ?? e).getBoundingClientRect();
		return [box.x + box.width / 2, box.y + box.height / 2];
	})(` + element + ")").([]any)
	for _, kind := range []string{"mousePressed", "mouseReleased"} {
		p.call("Input.dispatchMouseEvent", map[string]any{"type": kind, "x": at[0], "y": at[1], "button": "left", "clickCount": 1}, nil)
	}
}

// fill replaces the text of the field with a label.
func (p *browserPage) fill(area, label, text string) {
	p.t.Helper()
	p.click(area, label)
	p.eval(`document.activeElement.value = ""`)
	p.typeText(text)
}

// complaints returns what the browser has logged as errors.
func (p *browserPage) complaints() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.problems
}
