// Package snapshot reads and writes archives: streams that contain a whole state as
// compressed key-value pairs, with a header and a checksum.
//
// It does not know what the pairs mean or where they are stored. Writer and Reader keep
// only one pair in memory, so a large archive does not need more memory than a small one.
//
// All numbers are big-endian:
//
//	"HOLDFAST"                 8 bytes
//	version                    uint16 below 256, now 1
//	header length              uint32, at most MaxHeaderBytes
//	header                     cluster, index, term, stamp, configuration index, hash: 8 bytes each;
//	                           kind: 1 byte; the configuration: the rest
//	body                       one zstd frame (RFC 8878) of: key length uvarint (never 0), value length uvarint,
//	                           key, value; …; a zero; the number of pairs, uvarint
//	SHA-256                    32 bytes, of everything before it
//
// Do not rely on the pairs before Reader.Next has returned io.EOF, because the checksum is
// verified only then.
package snapshot
