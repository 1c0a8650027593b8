package bgp

import (
	"encoding/json"
	"log/slog"
	"net/netip"
	"os"
	"os/signal"
	"syscall"
	"testing"
)

// speakerEnv has the options of the speaker that this program is, in place of the tests: in a namespace all threads have to be there.
const speakerEnv = "BGP_SPEAKER"

type speakerOptions struct {
	Options
	Addrs []netip.Addr
}

func TestMain(m *testing.M) {
	if text := os.Getenv(speakerEnv); text != "" {
		speak(text)
		return
	}
	os.Exit(m.Run())
}

// speak announces addresses until SIGTERM. SIGUSR1 says that the node is about to leave, SIGUSR2 takes the addresses back.
func speak(text string) {
	var o speakerOptions
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		panic(err)
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGTERM)
	o.Log = slog.New(slog.NewTextHandler(os.Stderr, nil))
	s := NewSpeaker(o.Options)
	all := func(how Preference) map[netip.Addr]Preference {
		routes := map[netip.Addr]Preference{}
		for _, a := range o.Addrs {
			routes[a] = how
		}
		return routes
	}
	s.Announce(all(Normal))
	for sig := range signals {
		switch sig {
		case syscall.SIGUSR1:
			s.Announce(all(Draining))
		case syscall.SIGUSR2:
			s.Announce(nil)
		default:
			s.Close()
			return
		}
	}
}
