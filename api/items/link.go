package items

import (
	"cmp"
	"net/url"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// itemLogin reads Holdfast-Login. It returns nil without that header, and ignores the fields of later releases.
func itemLogin(c *request.Call) (*session.ItemLogin, error) {
	text, there, err := c.HeaderValue(request.HeaderLogin)
	if err != nil || !there {
		return nil, err
	}
	fields, err := url.ParseQuery(text)
	if err != nil || len(fields["user"]) != 1 || fields.Get("user") == "" {
		return nil, session.ErrInvalidRequest.With("the header Holdfast-Login must name one user, encoded like a query string: user=ada")
	}
	login := &session.ItemLogin{
		UserID: StoredOwner(fields.Get("user")), Replaces: fields.Get("replaces"),
		Issuer: fields.Get("iss"), Subject: fields.Get("sub"), SID: fields.Get("sid"),
	}
	if fields.Has("email") || fields.Has("name") {
		login.Profile = session.LoginProfile(fields.Get("email"), fields.Get("name"))
	}
	if id := fields.Get("session"); id != "" {
		if login.Session, err = session.ParseID(id); err != nil || login.Session.IsZero() || login.Replaces == "" {
			return nil, session.ErrInvalidRequest.With("in the header Holdfast-Login, session must be the Holdfast-Session-Id of the key in replaces")
		}
	}
	return login, nil
}

// Link serves POST /api/items/:namespace/:key/link/.
func (s *Server) Link(c *request.Call) error {
	write, _, err := readWrite(c, noBody)
	if err != nil {
		return err
	}
	login, err := itemLogin(c)
	if err != nil {
		return err
	}
	view, err := tryItemVersions(write, func(w session.WriteItem) (session.ItemView, error) {
		return s.Store.LinkItem(c.Ctx, w, *cmp.Or(login, &session.ItemLogin{}))
	})
	if err != nil {
		return err
	}
	itemHeaders(c, &view)
	adopted := session.Outcome{Index: view.Index}
	if view.New {
		adopted.Count = 1
	}
	return c.RespondCount("adopted", adopted, nil)
}
