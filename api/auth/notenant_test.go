package auth

import (
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/session"
)

func TestKeyFile_NoTenant(t *testing.T) {
	for fields, valid := range map[string]bool{
		`"role":"service","no_tenant":true`:                      true,
		`"role":"service","no_tenant":true,"namespaces":["a"]`:   true,
		`"role":"service","no_tenant":true,"tenant":"acme"`:      false,
		`"role":"service","tenant":"\u0000"`:                     false,
		`"role":"operator","no_tenant":true`:                     false,
		`"role":"redis","no_tenant":true,"namespaces":["cache"]`: false,
	} {
		keys, err := parseKeyFile([]byte(`{"version":6,"keys":[{"name":"office","sha256":"` + strings.Repeat("0", 64) + `",` + fields + `}]}`))
		if valid != (err == nil) || valid && keys[0].Tenant != session.NoTenant {
			t.Errorf("%s: %+v, %v", fields, keys, err)
		}
	}
}
