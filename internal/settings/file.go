package settings

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/holdfastdb/holdfast/storage/textfile"
)

// maxFileBytes limits the size of the YAML file.
const maxFileBytes = 1 << 20

// hardSpace matches non-breaking spaces at the beginning of a line or after its key. Text that was copied from a web page
// may contain them, and YAML does not treat them as space.
var hardSpace = regexp.MustCompile(`(?m)^[ \x{A0}]*([\w-]+:|-)?[ \x{A0}]*\x{A0}[ \x{A0}]*`)

// readFile sets the settings that neither the command line nor the environment set. An unknown key is an error:
// otherwise, the setting that it was meant for would silently keep its default.
func (f *Flags) readFile(r *Reading, path string) {
	content, more, err := loadFile(path)
	if err != nil {
		r.fault(configFlag, "config %s: %w", path, err)
		return
	}
	if stat, err := os.Stat(path); err == nil && stat.Mode().IsRegular() && stat.Size() == 0 { // as after a failed template
		r.Warn(configFlag, "write the settings into it, or don't name it", "%s is empty", path)
	}
	if more {
		r.Warn(configFlag, "merge the documents into one", "%s: only the first YAML document is read, up to the line ---", path)
	}
	keys := slices.SortedFunc(maps.Keys(content), func(a, b string) int {
		return cmp.Or(cmp.Compare(content[a].Line, content[b].Line), cmp.Compare(a, b))
	})
	for _, key := range keys {
		node := content[key]
		if !f.exists(key) || key == configFlag {
			if node.Kind == yaml.MappingNode && len(node.Content) > 0 && f.exists(node.Content[0].Value) {
				r.fault(configFlag, "config %s, line %d: the settings below %q must be at the top level: remove this key and the indentation", path, node.Line, key)
				continue
			}
			nearest := f.nearestKey(key, &node)
			r.fault(nearest, "config %s, line %d: unknown key %q%s", path, node.Line, key, didYouMean("", nearest))
			continue
		}
		flag := f.set.Lookup(key)
		if flag.Changed {
			continue
		}
		source := fmt.Sprintf("%s in %s", key, path)
		value, err := nodeValue(&node)
		if err != nil {
			r.fault(key, "%s: %w", source, err)
			continue
		}
		r.literal[key] = fmt.Sprint(value)
		if l, ok := flag.Value.(*list); ok && !l.names && isList(&node) {
			l.add(listEntries(&node))
			f.remember(r, flag, source)
			continue
		}
		f.assign(r, flag, source, sourceText(&node))
	}
}

// loadFile returns the top-level keys of the first document in a YAML file. It also reports whether there is a second
// document.
func loadFile(path string) (content map[string]yaml.Node, more bool, err error) {
	raw, err := textfile.Read(path, maxFileBytes)
	if err != nil {
		return nil, false, err
	}
	for i, line := range bytes.Split(raw, []byte("\n")) {
		if !utf8.Valid(line) {
			return nil, false, fmt.Errorf("line %d is not valid UTF-8: save the file in this encoding", i+1)
		}
	}
	raw = hardSpace.ReplaceAllFunc(raw, func(head []byte) []byte { return bytes.ReplaceAll(head, []byte("\u00A0"), []byte(" ")) })
	documents := yaml.NewDecoder(bytes.NewReader(raw))
	root, err := nextDocument(documents)
	if errors.Is(err, io.EOF) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("%w (text that begins with one of [ { * & ! @ %% ` needs quotes)", err)
	}
	if root.Content[0].Kind != yaml.MappingNode {
		return nil, false, errors.New(`contains no settings: write one on each line, as in "node-id: n1", with a space after the colon`)
	}
	if err := root.Decode(&content); err != nil {
		return nil, false, err
	}
	_, err = nextDocument(documents)
	return content, !errors.Is(err, io.EOF), nil
}

// nextDocument returns the next document that is not empty, or io.EOF.
func nextDocument(documents *yaml.Decoder) (*yaml.Node, error) {
	for {
		var document yaml.Node
		if err := documents.Decode(&document); err != nil {
			return nil, err
		}
		if len(document.Content) > 0 && document.Content[0].ShortTag() != "!!null" {
			return &document, nil
		}
	}
}

// nearestKey returns the setting that an unknown key was probably meant for. For nested keys, such as issuer below jwt,
// it looks for the joined name, jwt-issuer. It also recognizes names of environment variables.
func (f *Flags) nearestKey(key string, node *yaml.Node) string {
	if node.Kind == yaml.MappingNode && len(node.Content) > 0 {
		key += "-" + node.Content[0].Value
	}
	key = strings.TrimPrefix(key, EnvPrefix)
	return Nearest(key, slices.DeleteFunc(f.Names(), func(name string) bool { return name == configFlag }))
}

// nodeValue returns what YAML makes of a node, or an error if no setting can have such a value.
func nodeValue(node *yaml.Node) (value any, err error) {
	switch err := node.Decode(&value); {
	case err != nil || holdsMap(value): // Decode fails for some maps, and for a list that contains itself
		return nil, errors.New("must be a value or a list, not a map")
	case value == nil:
		return nil, errors.New("has no value")
	}
	return value, nil
}

func holdsMap(value any) bool {
	switch v := value.(type) {
	case map[string]any, map[any]any:
		return true
	case []any:
		return slices.ContainsFunc(v, holdsMap)
	}
	return false
}

func isList(node *yaml.Node) bool {
	return node.Kind == yaml.SequenceNode || node.Kind == yaml.AliasNode && isList(node.Alias)
}

// listEntries returns the entries of a YAML list. If an entry is a list itself, its entries take its place.
func listEntries(node *yaml.Node) []string {
	if node.Kind == yaml.AliasNode {
		return listEntries(node.Alias)
	}
	if node.Kind != yaml.SequenceNode {
		return []string{clean(sourceText(node))}
	}
	var entries []string
	for _, element := range node.Content {
		entries = append(entries, listEntries(element)...)
	}
	return entries
}

// sourceText returns a value as it stands in the file, so that 007 stays 007. It joins a list with commas.
func sourceText(node *yaml.Node) string {
	switch {
	case node.Kind == yaml.AliasNode:
		return sourceText(node.Alias)
	case node.Kind == yaml.SequenceNode:
		return strings.Join(listEntries(node), ",")
	case node.ShortTag() == "!!null":
		return "" // an empty entry of a list
	}
	return node.Value
}
