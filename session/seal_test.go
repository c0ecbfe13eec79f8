package session

import (
	"bytes"
	"encoding/hex"
	"testing"
)

// Nodes store what they seal, so a later release must be able to open it.
func TestSeal_OpensDataOfEarlierReleases(t *testing.T) {
	key, id := bytes.Repeat([]byte{7}, SealKeyLen), ID{1}
	old, next, blinding := Secret{2}, Secret{3}, BlindingKey{4}
	rotated, _ := hex.DecodeString("01000000000000000000000000d1f822005628060e2eb9ff5cf0d1d3f36c84fe8262af80cc58db332834a0791d20abcf462ed400e69b57e2d93afe154d")
	drawn, _ := hex.DecodeString("010000000000000000000000006f43d54ba93df854e0a05e92213cff60581f68025afae77fdd3f02f0e55758ee2f745446e5c47b5afdcd8ef6e2d435ae")
	if got, err := OpenSecret(key, id, old, rotated); err != nil || got != next {
		t.Errorf("a rotated secret is %x, %v", got, err)
	}
	if got, ok := OpenBlindingKey(key, drawn); !ok || got != blinding {
		t.Errorf("the blinding key is %x, %v", got, ok)
	}
}
