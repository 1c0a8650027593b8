package weirtest

import (
	"os"
	"path/filepath"
	"testing"
)

// noStateDirectory does not exist, and even root cannot create it.
const noStateDirectory = "/proc/set-STATE_DIRECTORY-in-this-test"

// No test may read or write the machine's state directory, or send commands to the weir that the user's environment
// names. A Process gets a state directory of its own; any other weir that stores something needs one from its test.
func init() {
	_ = os.Setenv("STATE_DIRECTORY", noStateDirectory)
	_ = os.Unsetenv("WEIR_ADMIN_ADDRESS")
	_ = os.Unsetenv("WEIR_TOKEN")
}

// homeEnv returns the environment variables that give a program temporary home, cache, runtime and state directories.
// It keeps a state directory that the test has set.
func homeEnv(t testing.TB) []string {
	t.Helper()
	home, err := os.MkdirTemp("", "weirtest-home-")
	if err == nil {
		t.Cleanup(func() { _ = os.RemoveAll(home) }) // the children of a browser may still be writing
		err = os.Chmod(home, 0o755)                  // the program may run as another user
	}
	if err != nil {
		t.Fatalf("create a home directory: %v", err)
	}
	env := []string{"HOME=" + home, "XDG_RUNTIME_DIR=" + home}
	for _, name := range []string{"XDG_CACHE_HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME"} {
		env = append(env, name+"="+filepath.Join(home, name))
	}
	if os.Getenv("STATE_DIRECTORY") == noStateDirectory {
		env = append(env, "STATE_DIRECTORY="+home)
	}
	return env
}
