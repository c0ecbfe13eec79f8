package redis

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	goredis "github.com/redis/go-redis/v9"

	"github.com/holdfastdb/holdfast/client/internal/must"
)

const document = "../../../docs/redis.md"

func readFile(t *testing.T, path string) string {
	t.Helper()
	text := must.Get(os.ReadFile(path))(t)
	return string(text)
}

// Checks each block of code whose preceding paragraph links to a file of this folder: the file must have all its lines.
func TestManual_ShowsTestedCode(t *testing.T) {
	block := regexp.MustCompile("(?s)\\]\\(\\.\\./tests/conformance/redis/(\\S+?)\\)(?:[^\n]|\n[^\n])*?:\n\n```\\w+\n(.*?)\n```")
	found := block.FindAllStringSubmatch(readFile(t, document), -1)
	if len(found) != 7 {
		t.Errorf("found %d blocks of code, want 7", len(found))
	}
	for _, match := range found {
		file := readFile(t, filepath.FromSlash(match[1]))
		for line := range strings.Lines(match[2]) {
			if !strings.Contains(file, strings.TrimSpace(line)) {
				t.Errorf("%s has no line %q", match[1], line)
			}
		}
	}
}

// testCommandsInDocument compares the table of commands with the commands that a node lists.
func testCommandsInDocument(t *testing.T, port redisPort) {
	_, section, _ := strings.Cut(readFile(t, document), "\n## Commands\n")
	section, _, ok := strings.Cut(section, "**not supported**")
	if !ok {
		t.Fatal("the table of commands was not found")
	}
	options := must.Get(goredis.ParseURL(port.url()))(t)
	client := goredis.NewClient(options)
	defer client.Close()
	commands, err := client.Do(t.Context(), "command", "list").StringSlice()
	if err != nil || len(commands) < 50 {
		t.Fatal(commands, err)
	}
	var named []string
	for _, match := range regexp.MustCompile("`([A-Z]+)`").FindAllStringSubmatch(section, -1) {
		name := strings.ToLower(match[1])
		if named = append(named, name); !slices.Contains(commands, name) {
			t.Errorf("%s is named, but is no command", match[1])
		}
	}
	for _, command := range commands {
		if !slices.Contains(named, command) {
			t.Errorf("%s is missing", strings.ToUpper(command))
		}
	}
}
