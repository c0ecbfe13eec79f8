package api

import (
	"cmp"
	"net/url"

	"github.com/holdfastdb/holdfast/session"
)

// itemLogin reads Holdfast-Login. It returns nil without that header, and ignores the fields of later releases.
func (c *call) itemLogin() (*session.ItemLogin, error) {
	text, there, err := c.header(headerLogin)
	if err != nil || !there {
		return nil, err
	}
	fields, err := url.ParseQuery(text)
	if err != nil || len(fields["user"]) != 1 || fields.Get("user") == "" {
		return nil, session.ErrInvalidRequest.With("the header Holdfast-Login must name one user, encoded like a query string: user=ada")
	}
	return &session.ItemLogin{
		UserID: StoredOwner(fields.Get("user")), Replaces: fields.Get("replaces"),
		Issuer: fields.Get("iss"), Subject: fields.Get("sub"), SID: fields.Get("sid"),
	}, nil
}

// linkItem answers POST /api/items/:namespace/:key/link/.
func (s *Server) linkItem(c *call) error {
	write, _, err := c.itemWrite(noBody)
	if err != nil {
		return err
	}
	login, err := c.itemLogin()
	if err != nil {
		return err
	}
	view, err := tryItemVersions(write, func(w session.WriteItem) (session.ItemView, error) {
		return s.services.Items.LinkItem(c.ctx, w, *cmp.Or(login, &session.ItemLogin{}))
	})
	if err != nil {
		return err
	}
	c.itemHeaders(&view)
	adopted := session.Outcome{Index: view.Index}
	if view.New {
		adopted.Count = 1
	}
	return c.answerCount("adopted", adopted, nil)
}
