package format

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// released lists the commands that each released feature level has added, as "type.version". Never change a row.
var released = map[uint16]string{
	1:  "1.1 2.1 3.1 4.1 5.1 6.1 7.1 8.1 9.1 10.1 11.1 12.1",
	2:  "13.1 14.1 15.1 16.1 17.1 18.1 19.1 20.1 21.1 22.1",
	3:  "2.2 4.2 6.2 8.2 12.2 22.2 23.1 24.1 25.1 26.1 27.1 28.1 29.1",
	4:  "30.1",
	5:  "12.3 31.1 32.1 33.1",
	6:  "2.3 8.3 9.2 24.2 34.1 35.1 36.1 37.1",
	7:  "2.4 9.3 19.2 24.3 34.2 38.1 39.1 40.1",
	8:  "17.2 41.1",
	9:  "17.3 41.2",
	10: "8.4",
	11: "2.5",
	12: "42.1",
}

func TestCommandLevel_ReleasedLevelsAreFrozen(t *testing.T) {
	added := make(map[uint16][]string)
	for number, levels := range commandLevels {
		if !slices.IsSorted(levels) {
			t.Errorf("command %d has a version with a lower level than the previous one: %v", number, levels)
		}
		for i := range levels {
			level := CommandType(number).Level(uint8(i + 1))
			added[level] = append(added[level], fmt.Sprintf("%d.%d", number, i+1))
		}
	}
	for level, want := range released {
		if got := strings.Join(added[level], " "); got != want {
			t.Errorf("level %d is released with the commands %s, but now has %s", level, want, got)
		}
		delete(added, level)
	}
	delete(added, KnownLevel)
	if len(added) > 0 {
		t.Errorf("these commands have a level that is neither released nor the newest: %v", added)
	}
}

func TestCommandLevel_MissingRowPanics(t *testing.T) {
	for _, missing := range []Envelope{{Type: CmdPatch, Version: CmdPatch.Versions() + 1}, {Type: CmdPatch}, {Type: 200, Version: 1}, {Version: 1}} {
		func() {
			defer func() {
				if said := fmt.Sprint(recover()); !strings.Contains(said, "add it to commandLevels") {
					t.Errorf("version %d of command %d: %s", missing.Version, missing.Type, said)
				}
			}()
			missing.Type.Level(missing.Version)
		}()
	}
}
