package sessionops

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/api/operator"
)

func TestRevokeAll_TellsUncheckedFromUnlinked(t *testing.T) {
	result := operator.RevokedAll{Untouched: operator.Namespaces{Items: []string{"carts", "web"}}, Unchecked: []string{"web"}}
	var a RevokeAll
	var out strings.Builder
	a.describe(&out, &result, "revoked", "emptied")
	for _, want := range []string{"NOT covered: the items in carts.", "too many items to check in: web."} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q lacks %q", out.String(), want)
		}
	}
	if err := a.checkUnchecked(result.Unchecked); !strings.Contains(fmt.Sprint(err), "too many items in web") {
		t.Errorf("without --empty-items: %v", err)
	}
	a.emptyItems = []string{"none"}
	if err := a.checkUnchecked(result.Unchecked); err != nil {
		t.Errorf("with --empty-items none: %v", err)
	}
}
