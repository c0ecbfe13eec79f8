package api

import (
	"net/http"

	"github.com/holdfastdb/holdfast/api/webhooks"
	"github.com/holdfastdb/holdfast/session"
)

// forWebhooks turns a function about webhooks into a handler.
func forWebhooks(handle func(e *webhooks.Engine, c *call) error) func(*Server, *call) error {
	return func(s *Server, c *call) error {
		if s.cfg.Webhooks == nil {
			return session.ErrNotFound.With("this node delivers no webhooks")
		}
		return handle(s.cfg.Webhooks, c)
	}
}

// listWebhooks answers GET /cluster/webhooks/.
func listWebhooks(e *webhooks.Engine, c *call) error {
	all, err := e.List(c.ctx)
	if err != nil {
		return err
	}
	return c.answerJSON(http.StatusOK, map[string]any{"webhooks": all})
}

// createWebhook answers POST /cluster/webhooks/. Only this answer and that of a new secret contain the secret.
func createWebhook(e *webhooks.Engine, c *call) error {
	settings, err := c.webhookSettings()
	if err != nil {
		return err
	}
	created, err := e.Create(c.ctx, settings, c.idem)
	if err != nil {
		return err
	}
	return c.answerJSON(http.StatusCreated, created)
}

// getWebhook answers GET /cluster/webhooks/:id/.
func getWebhook(e *webhooks.Engine, c *call) error {
	return c.answerResult(e.Get(c.ctx, c.params.ByName("id")))
}

// patchWebhook answers PATCH /cluster/webhooks/:id/.
func patchWebhook(e *webhooks.Engine, c *call) error {
	settings, err := c.webhookSettings()
	if err != nil {
		return err
	}
	return c.answerResult(e.Update(c.ctx, c.params.ByName("id"), settings))
}

// deleteWebhook answers DELETE /cluster/webhooks/:id/.
func deleteWebhook(e *webhooks.Engine, c *call) error {
	if err := e.Delete(c.ctx, c.params.ByName("id")); err != nil {
		return err
	}
	return c.noContent()
}

// rotateWebhookSecret answers POST /cluster/webhooks/:id/rotate-secret/.
func rotateWebhookSecret(e *webhooks.Engine, c *call) error {
	return c.answerResult(e.RotateSecret(c.ctx, c.params.ByName("id"), c.idem))
}

// testWebhook answers POST /cluster/webhooks/:id/test/.
func testWebhook(e *webhooks.Engine, c *call) error {
	return c.answerResult(e.Test(c.ctx, c.params.ByName("id")))
}

// failedEvents answers GET /cluster/webhooks/:id/failed/.
func failedEvents(e *webhooks.Engine, c *call) error {
	failed, err := e.Failed(c.ctx, c.params.ByName("id"))
	if err != nil {
		return err
	}
	return c.answerJSON(http.StatusOK, map[string]any{"events": failed})
}

// redeliverEvents answers POST /cluster/webhooks/:id/redeliver/.
func redeliverEvents(e *webhooks.Engine, c *call) error {
	var ids []string
	if err := c.readMembers(members{"event_ids": &ids}); err != nil {
		return err
	}
	if ids != nil && len(ids) == 0 {
		return session.ErrInvalidRequest.With("event_ids is empty: leave it out to deliver all failed events again")
	}
	count, err := e.Redeliver(c.ctx, c.params.ByName("id"), ids)
	if err != nil {
		return err
	}
	return c.answerJSON(http.StatusOK, map[string]int{"redelivered": count})
}

// webhookSettings reads the body of a request that creates or changes a webhook.
func (c *call) webhookSettings() (s webhooks.Settings, err error) {
	body, err := c.readBody(true)
	if err != nil {
		return s, err
	}
	err = readObject(body, members{
		"url": &s.URL, "events": &s.Events, "description": clearable(&s.Description), "enabled": &s.Enabled,
		"tenant_id": clearable(&s.TenantID), // null: the events of all tenants
	})
	return s, err
}
