package datadir

import "testing"

func TestFreeBytes_RequiresExistingDirectory(t *testing.T) {
	free, err := FreeBytes(t.TempDir())
	if err != nil || free <= 0 {
		t.Errorf("%d, %v", free, err)
	}
	if _, err := FreeBytes(t.TempDir() + "/none"); err == nil {
		t.Error("a directory that is not there has room")
	}
}
