// Package device names the devices of users.
package device

import (
	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/mileusna/useragent"
)

// cacheSize limits the number of names in the cache. The memory is limited too, because a user agent has at most
// session.MaxUserAgentBytes.
const cacheSize = 4096

// names caches the names, because few different user agents are in use, and parsing one takes far longer than reading
// a session.
var names = func() *lru.Cache[string, string] {
	cache, err := lru.New[string, string](cacheSize)
	if err != nil {
		panic("device: " + err.Error()) // impossible for a positive size
	}
	return cache
}()

// Name returns a name that users recognise in a list of their devices, such as "Firefox on Linux". It returns "" for
// an empty user agent.
func Name(agent string) string {
	if agent == "" {
		return ""
	}
	if name, ok := names.Get(agent); ok {
		return name
	}
	parsed := useragent.Parse(agent)
	name, system := parsed.Name, parsed.OS
	if system == useragent.IOS {
		system = parsed.Device // many people have both an iPhone and an iPad
	}
	switch {
	case name != "" && system != "":
		name += " on " + system
	case name == "":
		name = system
	}
	names.Add(agent, name)
	return name
}
