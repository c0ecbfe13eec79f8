package main

import (
	"fmt"
	"log"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/internal/testing/results"
)

// coarse rounds each figure in a text, such as "63.24 s". A single run doesn't justify more digits.
func coarse(text string) string {
	return regexp.MustCompile(`[\d.]+ (s|ms|MiB)\b`).ReplaceAllStringFunc(text, func(figure string) string {
		number, unit, _ := strings.Cut(figure, " ")
		n, err := strconv.ParseFloat(number, 64)
		if err != nil {
			log.Fatal(err)
		}
		switch {
		case unit == "ms":
			return milliseconds(n)
		case n >= 20:
			n = 10 * math.Round(n/10)
		}
		return fmt.Sprintf("%.0f %s", n, unit)
	})
}

func ratios(ours, theirs []float64) []float64 {
	each := make([]float64, len(ours))
	for i := range ours {
		each[i] = ours[i] / theirs[i]
	}
	return each
}

func ratioRange(ours, theirs []float64) string {
	return span(ratios(ours, theirs))
}

// span returns the range of some ratios, or one number if its ends look the same.
func span(values []float64) string {
	ends := []string{fmt.Sprintf("%.1f", slices.Min(values)), fmt.Sprintf("%.1f", slices.Max(values))}
	return strings.Join(slices.Compact(ends), " to ")
}

var median = results.Median[float64]

func pause(seconds float64) string {
	if seconds < 0.095 {
		return fmt.Sprintf("%.2f s", seconds)
	}
	return fmt.Sprintf("%.1f s", seconds)
}

// rounded formats a number with two significant digits.
func rounded(n float64) string {
	step := math.Pow(10, max(0, math.Floor(math.Log10(n))-1))
	return grouped(int(math.Round(n/step) * step))
}

func milliseconds(ms float64) string { return fmt.Sprintf("%.1f ms", ms) }

func grouped(n int) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%s,%03d", grouped(n/1000), n%1000)
}

// table returns a Markdown table. The first row is the heading.
func table(rows []string) string {
	rule := strings.Repeat("|---", strings.Count(rows[0], " | ")+1) + "|"
	return "| " + rows[0] + " |\n" + rule + "\n| " + strings.Join(rows[1:], " |\n| ") + " |"
}
