package gossip

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
)

func TestLogBridge_PortCheckLogsNoWarning(t *testing.T) {
	for line, want := range map[string]string{
		`[ERR] memberlist: discarding stream with unacceptable label "": from=192.0.2.9:5000`:                                                                                 "",
		"[ERR] memberlist: failed to receive and remove the stream label header: read tcp 192.0.2.1:7101->192.0.2.9:5000: read: connection reset by peer from=192.0.2.9:5000": "",
		`[ERR] memberlist: discarding stream with unacceptable label "other": from=192.0.2.9:5000`:                                                                            "WARN",
		"[WARN] memberlist: Refuting a suspect message (from: n2)":                                                                                                            "WARN",
	} {
		var said bytes.Buffer
		newBridge(slog.New(slog.NewTextHandler(&said, nil))).Print(line)
		if got := said.String(); strings.Contains(got, "WARN") != (want != "") {
			t.Errorf("%s: logged %q", line, got)
		}
	}
}
