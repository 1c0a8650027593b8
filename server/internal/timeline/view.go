package timeline

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/control"
)

// ViewOf returns a node's response to a query of the admin API.
func (t *Timeline) ViewOf(ctx context.Context, name, target string) (admin.View, error) {
	self := t.node.Current()
	switch {
	case self == nil && t.loop.Phase().HandingOver():
		return admin.View{}, admin.ErrSuspended
	case self == nil:
		return admin.View{}, fmt.Errorf("%w: weir is not in a cluster", admin.ErrInvalid)
	case name == self.Name:
		return t.peers.view(ctx, target), nil
	}
	others := self.Others()
	absence, known := others[name]
	switch {
	case !known:
		names := strings.Join(append(control.SortedKeys(others), self.Name), ", ")
		return admin.View{}, fmt.Errorf("%w: node %q is none of %s", admin.ErrInvalid, name, names)
	case absence != "":
		return admin.View{}, fmt.Errorf("%w: node %s %s", admin.ErrInvalid, name, absence)
	}
	view := t.peers.ask(ctx, self, name, message{Query: &query{}, View: target}).View
	if view == nil || view.Status < http.StatusOK || http.StatusText(view.Status) == "" {
		return admin.View{}, fmt.Errorf("%w: node %s has not responded", admin.ErrInvalid, name)
	}
	return *view, nil
}
