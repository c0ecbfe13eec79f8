package auth

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestGroups_ReadsProviderFormats(t *testing.T) {
	const keycloak = `{"realm_access":{"roles":["ops"]},"resource_access":{"account":{"roles":["view-profile"]},"my.client":{"roles":["admin"]}}}`
	for _, test := range []struct {
		name, claim, token string
		want               []string
		there              bool
	}{
		{"a list", "groups", `{"groups":["ops","Help Desk"]}`, []string{"ops", "Help Desk"}, true},
		{"an empty list", "groups", `{"groups":[]}`, nil, true},
		{"Keycloak's paths of groups", "groups", `{"groups":["/platform/team"]}`, []string{"/platform/team"}, true},
		{"one name", "role", `{"role":"ops"}`, []string{"ops"}, true},
		{"one name of several words", "role", `{"role":"not ops"}`, []string{"not ops"}, true},
		{"Cognito", "cognito:groups", `{"cognito:groups":["ops"]}`, []string{"ops"}, true},
		{"Auth0's URLs", "https://example.com/groups", `{"https://example.com/groups":["ops"]}`, []string{"ops"}, true},
		{"Keycloak's roles of a realm", "realm_access.roles", keycloak, []string{"ops"}, true},
		{"Keycloak's roles of a client with a dot", "resource_access.my.client.roles", keycloak, []string{"admin"}, true},
		{"a literal name before a path", "realm_access.roles", `{"realm_access":{"roles":["inner"]},"realm_access.roles":["literal"]}`, []string{"literal"}, true},
		{"Zitadel", "urn:zitadel:iam:org:project:roles", `{"urn:zitadel:iam:org:project:roles":{"ops":{"17":"example.com"},"none":{}}}`, []string{"ops"}, true},
		{"VMware's identity broker", "roles", `{"roles":[{"name":"ops","display_name":"Operators"}]}`, []string{"ops"}, true},

		{"null", "groups", `{"groups":null}`, nil, false},
		{"the object around the roles", "realm_access", keycloak, nil, false},
		{"the object around the clients", "resource_access", keycloak, nil, false},
		{"flags by name", "roles", `{"roles":{"ops":false}}`, nil, false},
		{"a member of a list", "groups.ops", `{"groups":["ops"]}`, nil, false},
		{"a dot at each end", ".groups.", `{"groups":["ops"]}`, nil, false},
	} {
		var claims map[string]any
		must.Do(t, json.Unmarshal([]byte(test.token), &claims))
		var who Identity
		if who.readGroups(claims, test.claim); !slices.Equal(who.Groups, test.want) || who.HasGroups != test.there {
			t.Errorf("%s: %q, %t", test.name, who.Groups, who.HasGroups)
		}
	}
}

func TestGroups_SuggestedClaimNamesWork(t *testing.T) {
	claims := map[string]any{
		"sub": "u1", "aud": []any{"console"}, "admin": true, "department": "IT",
		"resource_access": map[string]any{"my.client": map[string]any{"roles": []any{"ops"}}},
	}
	var who Identity
	who.readGroups(claims, "groups")
	if want := []string{"department", "resource_access.my.client.roles"}; !slices.Equal(who.Claims, want) {
		t.Errorf("%q, want %q", who.Claims, want)
	}
	for _, name := range who.Claims {
		if who.readGroups(claims, name); !who.HasGroups {
			t.Errorf("%s has no groups", name)
		}
	}
}
