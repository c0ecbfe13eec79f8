// Command release builds everything that people install, into dist: archives with the binary for Linux and macOS, a Debian
// package, a container image, a Helm chart, the packages for JavaScript and Python, a list of dependencies (SBOM), checksums
// and release notes. `make release` runs it.
//
// It builds the last commit, and doesn't run if the checkout has uncommitted changes. The same commit gives the same
// bytes on every machine with the same versions of Go, npm and Python's build tools, because all files get the time of the
// commit.
//
// It needs no Docker, whose builder stores the time of the build. The settings of the image are only in
// deploy/docker/Dockerfile, whose last stage the program reads.
//
// It is a module of its own, so that the server's module does not depend on the libraries that build packages.
package main
