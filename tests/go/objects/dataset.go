package main

import (
	"bytes"
	"encoding/json"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
)

const keysPerWorkload = 5

// A scope says which values share one random text.
type scope int

const (
	ofWorkload scope = iota
	ofKey
	ofRevision
)

const (
	letters = "abcdefghijklmnopqrstuvwxyz"
	hex     = "0123456789abcdef"
)

// What differs between real objects: names, digests, generated suffixes, IDs, addresses, ports and times.
var variables = []struct {
	pattern  *regexp.Regexp
	alphabet string
	scope    scope
}{
	{regexp.MustCompile(`(zq[a-z]{3,8})`), letters, ofWorkload},
	{regexp.MustCompile(`sha256:([0-9a-f]{64})`), hex, ofWorkload},
	{regexp.MustCompile(`\b([4-9bcdf]{8,10})`), "456789bcdf", ofWorkload},
	{regexp.MustCompile(`:(\d{4}|\d\.\d+\.\d)`), hex[:10], ofWorkload},
	{regexp.MustCompile(`(?:[4-9bcdf]{8}|access|node)-([a-z0-9]{5})`), letters, ofKey},
	{regexp.MustCompile(`([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})`), hex, ofKey},
	{regexp.MustCompile(`://([0-9a-f]{64})`), hex, ofKey},
	{regexp.MustCompile(`10\.(\d{3}\.\d{3}\.\d{3})`), hex[:10], ofKey},
	{regexp.MustCompile(`\x08\x08(~~~)~[\x06-\x08]\x10\x00`), "\x81\x8c\x93\x9e\xa5\xb0\xb7\xc2\xc9\xd4\xdb\xe6\xed\xf8", ofRevision},
}

type span struct {
	start, end, variable int
	// Equal texts stay equal.
	seed uint64
}

type template struct {
	bytes []byte
	spans []span
}

func templateOf(recorded []byte) template {
	// Patterns match characters, not bytes.
	text := bytes.Clone(recorded)
	for i := range text {
		text[i] = min(text[i], '~')
	}
	made := template{bytes: recorded}
	for number, variable := range variables {
		for _, at := range variable.pattern.FindAllSubmatchIndex(text, -1) {
			made.spans = append(made.spans, span{at[2], at[3], number, uint64(crc32.ChecksumIEEE(recorded[at[2]:at[3]]))})
		}
	}
	return made
}

func (t template) fill(key, revision int) []byte {
	filled := bytes.Clone(t.bytes)
	seeds := []int{ofWorkload: key / keysPerWorkload, ofKey: key, ofRevision: key<<8 + revision}
	for _, span := range t.spans {
		variable := variables[span.variable]
		random := rand.NewPCG(span.seed, uint64(seeds[variable.scope]))
		for i := span.start; i < span.end; i++ {
			if filled[i] != '-' && filled[i] != '.' {
				filled[i] = variable.alphabet[(random.Uint64()>>32)*uint64(len(variable.alphabet))>>32]
			}
		}
	}
	return filled
}

type object struct {
	key       template
	revisions []template
}

// A dataset makes any number of different objects from those of bench/objects/record-objects.js.
type dataset []*object

func readDataset(path string) (objects dataset) {
	var recorded []struct {
		Key   string
		Value []byte
	}
	must(0, json.Unmarshal(must(os.ReadFile(path)), &recorded))
	byKey := map[string]*object{}
	for _, each := range recorded {
		if byKey[each.Key] == nil {
			byKey[each.Key] = &object{key: templateOf([]byte(each.Key))}
		}
		// Each kind is as frequent as its writes were.
		objects = append(objects, byKey[each.Key])
		byKey[each.Key].revisions = append(byKey[each.Key].revisions, templateOf(each.Value))
	}
	return objects
}

func (d dataset) objectOf(key int) *object {
	return d[rand.NewPCG(1, uint64(key/keysPerWorkload)).Uint64()%uint64(len(d))]
}

func (d dataset) key(key int) []byte {
	return strconv.AppendInt(d.objectOf(key).key.fill(key, 0), int64(key), 36)
}

// value alternates between the last two states, as when a pod's readiness changes.
func (d dataset) value(key, revision int) []byte {
	states := d.objectOf(key).revisions
	return states[max(0, len(states)-1-revision%2)].fill(key, revision)
}
