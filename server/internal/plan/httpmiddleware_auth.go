package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/middleware"
	"github.com/weirlb/weir/server/internal/middlewares"
)

// readUsers returns the lines of usersFile followed by the listed users. The last line for a user wins.
func readUsers[T any](c *compiler, at string, listed []string, file string, parse func([]string) (T, error)) []string {
	listed = skipInvalidUsers(c, at+".users", listed, parse)
	if _, err := parse(listed); !c.ok(at+".users", err) {
		return nil
	}
	if file == "" {
		return listed
	}
	lines := strings.Split(strings.ReplaceAll(string(c.files[file]), "\r\n", "\n"), "\n")
	lines = skipInvalidUsers(c, at+".usersFile", lines, parse)
	if _, err := parse(lines); err != nil {
		c.fail(at+".usersFile", fmt.Sprintf("%s: %v", file, err), "")
		return nil
	}
	return slices.Concat(lines, listed)
}

// skipInvalidUsers applies Traefik's rule, if the configuration has Traefik's defaults: a user with an invalid hash
// cannot log in, and the other users can.
func skipInvalidUsers[T any](c *compiler, at string, lines []string, parse func([]string) (T, error)) []string {
	if !c.cfg.HasTraefikDefaults() {
		return lines
	}
	invalid := make(map[string]bool)
	for i, line := range lines {
		user, _, hasHash := strings.Cut(strings.TrimSpace(line), ":")
		if _, err := parse(lines[i : i+1]); err != nil && hasHash {
			invalid[user] = true
			cause := strings.TrimPrefix(err.Error(), "line 1: ")
			c.warn(at, fmt.Sprintf("the user in line %d cannot log in: %s", i+1, cause), "")
		}
	}
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		user, _, _ := strings.Cut(strings.TrimSpace(line), ":")
		return invalid[user] // an earlier password of the user must not become valid again
	})
}

// minSecret is the minimum length of an HMAC key in bytes (RFC 7518, section 3.2).
const minSecret = 32

func (c *compiler) jwtKeys(at string, j *config.JWT) (keys []middlewares.JWTKey) {
	for i, k := range j.Keys {
		here, key := fmt.Sprintf("%s.keys[%d]", at, i), middlewares.JWTKey{ID: k.ID}
		switch {
		case k.File != "":
			key.PEM = c.pem(k.File)
			if _, err := middleware.ParseJWTKey(key.PEM); err != nil {
				c.fail(here+".file", fmt.Sprintf("%s: %v", config.FileName(k.File, "the text"), err), "")
			}
		case k.SecretFile != "":
			key.Secret = c.secretFile(here+".secretFile", k.SecretFile, minSecret)
		default:
			key.Secret = []byte(k.Secret)
		}
		keys = append(keys, key)
	}
	return keys
}
