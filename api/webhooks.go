package api

import (
	"net/http"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/api/webhooks"
	"github.com/holdfastdb/holdfast/session"
)

// forWebhooks turns a function about webhooks into a handler.
func (s *Server) forWebhooks(handle func(e *webhooks.Engine, c *request.Call) error) func(*request.Call) error {
	return func(c *request.Call) error {
		if s.cfg.Webhooks == nil {
			return session.ErrNotFound.With("this node delivers no webhooks")
		}
		return handle(s.cfg.Webhooks, c)
	}
}

// listWebhooks answers GET /cluster/webhooks/.
func listWebhooks(e *webhooks.Engine, c *request.Call) error {
	all, err := e.List(c.Ctx)
	if err != nil {
		return err
	}
	return c.RespondJSON(http.StatusOK, map[string]any{"webhooks": all})
}

// createWebhook answers POST /cluster/webhooks/. Only this answer and that of a new secret contain the secret.
func createWebhook(e *webhooks.Engine, c *request.Call) error {
	settings, err := webhookSettings(c)
	if err != nil {
		return err
	}
	created, err := e.Create(c.Ctx, settings, c.RetryID)
	if err != nil {
		return err
	}
	return c.RespondJSON(http.StatusCreated, created)
}

// getWebhook answers GET /cluster/webhooks/:id/.
func getWebhook(e *webhooks.Engine, c *request.Call) error {
	return c.RespondResult(e.Get(c.Ctx, c.Params.ByName("id")))
}

// patchWebhook answers PATCH /cluster/webhooks/:id/.
func patchWebhook(e *webhooks.Engine, c *request.Call) error {
	settings, err := webhookSettings(c)
	if err != nil {
		return err
	}
	return c.RespondResult(e.Update(c.Ctx, c.Params.ByName("id"), settings))
}

// deleteWebhook answers DELETE /cluster/webhooks/:id/.
func deleteWebhook(e *webhooks.Engine, c *request.Call) error {
	if err := e.Delete(c.Ctx, c.Params.ByName("id")); err != nil {
		return err
	}
	return c.NoContent()
}

// rotateWebhookSecret answers POST /cluster/webhooks/:id/rotate-secret/.
func rotateWebhookSecret(e *webhooks.Engine, c *request.Call) error {
	return c.RespondResult(e.RotateSecret(c.Ctx, c.Params.ByName("id"), c.RetryID))
}

// testWebhook answers POST /cluster/webhooks/:id/test/.
func testWebhook(e *webhooks.Engine, c *request.Call) error {
	return c.RespondResult(e.Test(c.Ctx, c.Params.ByName("id")))
}

// failedEvents answers GET /cluster/webhooks/:id/failed/.
func failedEvents(e *webhooks.Engine, c *request.Call) error {
	failed, err := e.Failed(c.Ctx, c.Params.ByName("id"))
	if err != nil {
		return err
	}
	return c.RespondJSON(http.StatusOK, map[string]any{"events": failed})
}

// redeliverEvents answers POST /cluster/webhooks/:id/redeliver/.
func redeliverEvents(e *webhooks.Engine, c *request.Call) error {
	var ids []string
	if err := c.ReadMembers(request.Members{"event_ids": &ids}); err != nil {
		return err
	}
	if ids != nil && len(ids) == 0 {
		return session.ErrInvalidRequest.With("event_ids is empty: leave it out to deliver all failed events again")
	}
	count, err := e.Redeliver(c.Ctx, c.Params.ByName("id"), ids)
	if err != nil {
		return err
	}
	return c.RespondJSON(http.StatusOK, map[string]int{"redelivered": count})
}

// webhookSettings reads the body of a request that creates or changes a webhook.
func webhookSettings(c *request.Call) (s webhooks.Settings, err error) {
	body, err := c.ReadBody(true)
	if err != nil {
		return s, err
	}
	err = request.ReadObject(body, request.Members{
		"url": &s.URL, "events": &s.Events, "description": request.Clearable(&s.Description), "enabled": &s.Enabled,
		"tenant_id": request.Clearable(&s.TenantID), // null: the events of all tenants
	})
	return s, err
}
