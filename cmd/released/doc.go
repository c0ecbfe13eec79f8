// Package released tests that this version can open the data of older releases. It consists of tests only.
//
// Each file in testdata is named after a release. A cluster of that release wrote the data until it was killed. The file
// contains the data directories of two of its nodes, an archive, and the expected content in expected.json, including the
// state hashes that the release itself computes from the log. Every release gets its own file, and existing files never
// change. A failing test means that users cannot upgrade.
//
// The tests run in fake time, at the date on which the data were created, so that the sessions in them have not expired.
package released
