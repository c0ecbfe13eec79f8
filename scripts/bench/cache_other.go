//go:build !linux

package main

import "errors"

func dropFromCache(string) error {
	return errors.New("only Linux can drop a file from the page cache: select other rows with -rows")
}
