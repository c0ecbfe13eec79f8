package servicetest

import (
	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
)

// WatchRejections makes a test fail if a handler changes the state and then rejects its command. The package comment of
// machine lists the exceptions.
func WatchRejections(t Tester, m *fsm.Machine) {
	m.OnWritingRejection = func(command format.CommandType, code format.Code) {
		if code != format.CodeChooseEvictions && code != format.CodeSessionLimit {
			t.Errorf("command %d changed the state, and was then rejected with code %d. "+
				"A rejection rolls nothing back, so check before you write", command, code)
		}
	}
}
