package load

import (
	"fmt"
	"math/rand/v2"
	"strconv"
)

// The data of created sessions have between minSampleBytes and maxSampleBytes, unless Options.DataBytes sets another size.
const (
	minSampleBytes = 400
	maxSampleBytes = 600
)

const (
	users   = 10_000_000
	tenants = 500 // each user belongs to one of them

	sampleVariants = 256 // number of different JSON documents that the sessions share
)

// Samples generates the users and the data of created sessions. The session with a given number is always the same for the
// same seed and size. Users are chosen at random, so consecutive sessions belong to users whose ids are far apart. The
// documents are built in advance, because the clients share the processors with the nodes that they measure.
type Samples struct {
	seed      uint64
	documents [][]byte
}

// Sample is the user and the data of one created session.
type Sample struct {
	user uint64
	Data []byte // a JSON object, which the caller must not change
}

// NewSamples returns samples whose data have the given size, or 400 to 600 bytes if it is 0.
func NewSamples(seed uint64, size int) *Samples {
	s := &Samples{seed: seed}
	rng := rand.New(rand.NewPCG(1, 1)) // the documents are the same in all runs
	for range sampleVariants {
		length := size
		if size == 0 {
			length = minSampleBytes + rng.IntN(maxSampleBytes-minSampleBytes+1)
		}
		s.documents = append(s.documents, document(rng, length))
	}
	return s
}

// At returns the session with the given number.
func (s *Samples) At(number uint64) Sample {
	random := mix(s.seed + number)
	return Sample{user: random % users, Data: s.documents[random>>32%uint64(len(s.documents))]}
}

// UserID returns the session's user.
func (s Sample) UserID() string { return "user-" + strconv.FormatUint(s.user, 10) }

// TenantID returns the user's tenant.
func (s Sample) TenantID() string { return "tenant-" + strconv.FormatUint(s.user%tenants, 10) }

// AppendOwner appends the user and the tenant to a JSON object.
func (s Sample) AppendOwner(to []byte) []byte {
	to = append(to, `"user_id":"user-`...)
	to = strconv.AppendUint(to, s.user, 10)
	to = append(to, `","tenant_id":"tenant-`...)
	to = strconv.AppendUint(to, s.user%tenants, 10)
	return append(to, '"')
}

// mix returns a number that looks random and is different for each x (SplitMix64).
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// A document begins with the members that a patch changes, and ends with a text that fills it up to the requested size.
const (
	documentHead = `{"needs_onboarding":true,"subscription_plan":"free"`
	documentNote = `,"note":"`
	documentTail = `"}`

	minDocumentBytes = len(documentHead) + len(documentNote) + len(documentTail)
)

var (
	firstNames = []string{"Ada", "Björn", "Chiara", "Daniel", "Elif", "Femi", "Grace", "Hiroshi", "Inês", "Jakub", "Leila", "Mateo", "Noor", "Priya"}
	lastNames  = []string{"Andersson", "Costa", "Dubois", "García", "Ivanova", "Kim", "Müller", "Nowak", "Okafor", "Rossi", "Sato", "Singh", "Smith", "Yılmaz"}
	languages  = []string{"de", "en-GB", "en-US", "es", "fr", "it", "ja", "pl", "pt-BR", "tr"}
	products   = []string{"desk lamp", "espresso cups", "garden hose", "hiking boots", "notebook", "rain jacket", "USB-C cable", "wool blanket"}
	words      = []string{"please", "leave", "the", "parcel", "with", "a", "neighbour", "or", "ring", "twice", "at", "back", "door", "after", "six"}
)

// document returns a JSON object with the given number of bytes, which must be at least minDocumentBytes. It looks like the
// session data of a web shop. A short document has fewer members.
func document(rng *rand.Rand, size int) []byte {
	pick := func(from []string) string { return from[rng.IntN(len(from))] }
	first, last := pick(firstNames), pick(lastNames)
	members := []string{
		fmt.Sprintf(`,"name":"%s %s"`, first, last),
		fmt.Sprintf(`,"email":"%c%d@mail.example","email_verified":%t`, first[0]|0x20, rng.IntN(1_000_000), rng.IntN(10) > 0),
		fmt.Sprintf(`,"language":%q`, pick(languages)),
		fmt.Sprintf(`,"preferences":{"theme":%q,"newsletter":%t,"items_per_page":%d}`, pick([]string{"dark", "light"}), rng.IntN(3) == 0, 12<<rng.IntN(3)),
		fmt.Sprintf(`,"csrf":"%016x"`, rng.Uint64()),
		cart(rng, pick),
	}
	text := append(make([]byte, 0, size), documentHead...)
	for _, member := range members {
		if len(text)+len(member)+len(documentNote)+len(documentTail) <= size {
			text = append(text, member...)
		}
	}
	text = append(text, documentNote...)
	for len(text) < size-len(documentTail) {
		text = append(text, pick(words)...)
		text = append(text, ' ')
	}
	return append(text[:size-len(documentTail)], documentTail...)
}

func cart(rng *rand.Rand, pick func([]string) string) string {
	text := []byte(`,"cart":[`)
	for i := range rng.IntN(4) {
		if i > 0 {
			text = append(text, ',')
		}
		text = fmt.Appendf(text, `{"product":%q,"quantity":%d,"cents":%d}`, pick(products), 1+rng.IntN(3), 99+100*rng.IntN(200))
	}
	return string(append(text, ']'))
}
