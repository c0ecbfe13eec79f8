package operator_test

import (
	"testing"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

func TestMain(m *testing.M) { Main(m, "operator") }
