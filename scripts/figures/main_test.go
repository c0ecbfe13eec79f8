package main

import "testing"

func TestFigures_MatchRecordedResults(t *testing.T) {
	t.Chdir("../..")
	for page := range blocks {
		if stored, current := generate(page); stored != current {
			t.Errorf("%s differs from docs/results; run: make docs", page)
		}
	}
}
