package checks

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/server/health"
)

func TestExamineKeys_WarnsOfAPlainKeyBesideATenantKey(t *testing.T) {
	const (
		plain    = `{"name":"office","role":"service"}`
		noTenant = `{"name":"office-2","role":"service","no_tenant":true}`
		tenant   = `{"name":"shop","role":"service","tenant":"shop"}`
		operator = `{"name":"ops","role":"operator"}`
	)
	for keys, warns := range map[string]bool{
		plain + "," + tenant:                     true,
		plain + "," + noTenant:                   false,
		noTenant + "," + tenant + "," + operator: false,
		"not JSON":                               false,
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"keys":[`+keys+`]}`) }))
		var d Doctor
		d.Addrs, d.Key = []string{node.URL}, "hfo_key"
		found := d.ExamineKeys(t.Context())
		node.Close()
		if warns != (len(found) > 0) || warns && (found[0].Level != health.Warn || !strings.Contains(found[0].Text, "office")) {
			t.Errorf("%s: %+v", keys, found)
		}
	}
}
