package operator

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/service/webhooks"
	"github.com/holdfastdb/holdfast/session"
)

// ForWebhooks turns a function about webhooks into a handler.
func (s *Server) ForWebhooks(handle func(e *webhooks.Engine, c *request.Call) error) func(*request.Call) error {
	return func(c *request.Call) error {
		if s.Webhooks == nil {
			return session.ErrNotFound.With("this node delivers no webhooks")
		}
		return handle(s.Webhooks, c)
	}
}

// ListWebhooks serves GET /cluster/webhooks/.
func ListWebhooks(e *webhooks.Engine, c *request.Call) error {
	all, err := e.List(c.Ctx)
	return c.RespondResult(map[string]any{"webhooks": all}, err)
}

// CreateWebhook serves POST /cluster/webhooks/. Only this response and that of a new secret contain the secret.
func CreateWebhook(e *webhooks.Engine, c *request.Call) error {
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

// GetWebhook serves GET /cluster/webhooks/:id/.
func GetWebhook(e *webhooks.Engine, c *request.Call) error {
	return c.RespondResult(e.Get(c.Ctx, c.Params.ByName("id")))
}

// PatchWebhook serves PATCH /cluster/webhooks/:id/.
func PatchWebhook(e *webhooks.Engine, c *request.Call) error {
	settings, err := webhookSettings(c)
	if err != nil {
		return err
	}
	// A new URL would keep sending events to its owner after the console login has ended.
	if c.Staff != nil && settings != (webhooks.Settings{Enabled: settings.Enabled}) {
		return session.ErrForbidden.With("the console can only enable or disable a webhook: run holdfast webhooks update")
	}
	return c.RespondResult(e.Update(c.Ctx, c.Params.ByName("id"), settings))
}

// DeleteWebhook serves DELETE /cluster/webhooks/:id/.
func DeleteWebhook(e *webhooks.Engine, c *request.Call) error {
	if err := e.Delete(c.Ctx, c.Params.ByName("id")); err != nil {
		return err
	}
	return c.NoContent()
}

// RotateWebhookSecret serves POST /cluster/webhooks/:id/rotate-secret/.
func RotateWebhookSecret(e *webhooks.Engine, c *request.Call) error {
	return c.RespondResult(e.RotateSecret(c.Ctx, c.Params.ByName("id"), c.RetryID))
}

// TestWebhook serves POST /cluster/webhooks/:id/test/. The receiver's time comes on top of the request's deadline.
func TestWebhook(e *webhooks.Engine, c *request.Call) error {
	c.Streamed = true // a slow receiver doesn't make this node slow
	sending, cancel := c.ContextUntilDrain()
	defer cancel()
	if err := http.NewResponseController(c).SetWriteDeadline(c.LastMoment().Add(webhooks.SendTimeout + time.Second)); err != nil {
		return err
	}
	return c.RespondResult(e.Test(c.Ctx, sending, c.Params.ByName("id")))
}

// FailedEvents serves GET /cluster/webhooks/:id/failed/.
func FailedEvents(e *webhooks.Engine, c *request.Call) error {
	failed, err := e.Failed(c.Ctx, c.Params.ByName("id"))
	return c.RespondResult(map[string]any{"events": failed}, err)
}

// RedeliverEvents serves POST /cluster/webhooks/:id/redeliver/.
func RedeliverEvents(e *webhooks.Engine, c *request.Call) error {
	var ids []string
	if err := c.ReadMembers(request.Members{"event_ids": &ids}); err != nil {
		return err
	}
	if ids != nil && len(ids) == 0 {
		return session.ErrInvalidRequest.With("event_ids is empty: leave it out to deliver all failed events again")
	}
	count, err := e.Redeliver(c.Ctx, c.Params.ByName("id"), ids)
	return c.RespondResult(map[string]int{"redelivered": count}, err)
}

// webhookSettings reads the body of a request that creates or changes a webhook.
func webhookSettings(c *request.Call) (s webhooks.Settings, err error) {
	body, err := c.ReadBody(true)
	if err != nil {
		return s, err
	}
	err = request.ReadObject(body, request.Members{
		"url": &s.URL, "events": &s.Events, "description": request.Clearable(&s.Description), "enabled": &s.Enabled,
		"tenant_id": func(name string, value json.RawMessage) error {
			s.TenantID = new(string)
			if request.IsNull(value) { // the events of all tenants
				return nil
			}
			return request.Limiting(s.TenantID)(name, value)
		},
	})
	return s, err
}
