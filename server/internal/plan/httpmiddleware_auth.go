package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

type basicAuthPlan struct {
	users   []string // lines of an htpasswd file
	options middleware.BasicAuthOptions
}

func (c *compiler) basicAuth(at string, b *config.BasicAuth) HTTPMiddleware {
	p := basicAuthPlan{options: middleware.BasicAuthOptions{Realm: b.Realm, HeaderField: b.HeaderField, RemoveHeader: b.RemoveHeader}}
	p.users = c.users(at, b.Users, b.UsersFile, func(lines []string) error {
		_, err := middleware.NewBasicUsers(lines)
		return err
	})
	return p
}

func (p basicAuthPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	users, err := middleware.NewBasicUsers(p.users)
	if err != nil {
		return nil, err
	}
	p.options.Users = users
	return middleware.BasicAuth(name, p.options), nil
}

// users returns the users of usersFile, then the configured ones. Of several lines for one user the last counts.
func (c *compiler) users(at string, listed []string, file string, check func([]string) error) []string {
	if err := check(listed); err != nil {
		c.fail(at+".users", err.Error(), "")
		return nil
	}
	if file == "" {
		return slices.Clone(listed)
	}
	lines := strings.Split(strings.ReplaceAll(string(c.files[file]), "\r\n", "\n"), "\n")
	if err := check(lines); err != nil {
		c.fail(at+".usersFile", fmt.Sprintf("%s: %v", file, err), "")
		return nil
	}
	return slices.Concat(lines, listed)
}

type digestAuthPlan struct {
	users   []string // lines of an htdigest file
	options middleware.DigestAuthOptions
}

func (c *compiler) digestAuth(at string, d *config.DigestAuth) HTTPMiddleware {
	p := digestAuthPlan{options: middleware.DigestAuthOptions{Realm: d.Realm, HeaderField: d.HeaderField, RemoveHeader: d.RemoveHeader}}
	p.users = c.users(at, d.Users, d.UsersFile, func(lines []string) error {
		_, err := middleware.NewDigestUsers(lines)
		return err
	})
	return p
}

func (p digestAuthPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	users, err := middleware.NewDigestUsers(p.users)
	if err != nil {
		return nil, err
	}
	p.options.Users = users
	return middleware.DigestAuth(name, p.options), nil
}
