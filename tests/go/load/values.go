package main

import (
	"encoding/base64"
	"fmt"
	"log"
	"math/rand"
	"os"
	"strings"
	"sync"
)

// Much larger than the dictionary of a compressed value file, so that no value is found there whole.
const poolBytes = 16 << 20

// A pool is the text from which values are cut.
type pool struct {
	text string
	// starts are the places at which a value may begin. Without any, it may begin anywhere.
	starts []int
}

var (
	pools     = map[int]pool{}
	poolsLock sync.Mutex
)

// valuesOf returns a function that picks a value of the given size, of the kind that the flags ask for.
func valuesOf(size int) func(r *rand.Rand) string {
	poolsLock.Lock()
	defer poolsLock.Unlock()
	p, isKnown := pools[size]
	if !isKnown {
		p = newPool(size)
		pools[size] = p
	}
	if len(p.starts) > 0 {
		return func(r *rand.Rand) string { return p.text[p.starts[r.Intn(len(p.starts))]:][:size] }
	}
	return func(r *rand.Rand) string { return p.text[r.Intn(len(p.text)-size+1):][:size] }
}

func newPool(size int) pool {
	r := rand.New(rand.NewSource(1))
	switch *valueKind {
	case "same":
		return pool{text: randomValue(size)}
	case "random":
		return pool{text: randomValue(size + poolBytes)}
	case "phrases":
		return pool{text: objectLike(r, size+poolBytes)}
	case "text":
		return pool{text: settingsText(r, size+poolBytes)}
	case "objects":
		return recordedPool(size)
	}
	log.Fatalf("-values: there is no kind %q", *valueKind)
	return pool{}
}

func randomValue(size int) string {
	bytes := make([]byte, size)
	rand.New(rand.NewSource(1)).Read(bytes)
	return string(bytes)
}

var phrases = randomValue(8192)

// objectLike returns text that compresses about as well as a Kubernetes object: shared phrases between random IDs.
// Its matches are long, which makes it cheap to compress.
func objectLike(r *rand.Rand, size int) string {
	var value strings.Builder
	for value.Len() < size {
		fmt.Fprintf(&value, "%s%08x", phrases[64*r.Intn(128):][:64], r.Uint32())
	}
	return value.String()[:size]
}

// settingsText returns lines like those of a configuration file. Its matches are short: a word or two.
func settingsText(r *rand.Rand, size int) string {
	words := make([]string, 300)
	for i := range words {
		for range 3 + r.Intn(8) {
			words[i] += string(rune('a' + r.Intn(26)))
		}
	}
	ranks := rand.NewZipf(r, 1.3, 2, uint64(len(words)-1))
	word := func() string { return words[ranks.Uint64()] }
	var text strings.Builder
	for text.Len() < size {
		fmt.Fprintf(&text, "  \"%s_%s\": \"%s %s %d\",\n", word(), word(), word(), word(), r.Intn(100))
	}
	return text.String()[:size]
}

// recordedPool joins the objects that `objects print` has written. A value begins where an object does.
func recordedPool(size int) (p pool) {
	lines, err := os.ReadFile(*objectsFile)
	must(err)
	var text []byte
	for line := range strings.Lines(string(lines)) {
		p.starts = append(p.starts, len(text))
		text, err = base64.StdEncoding.AppendDecode(text, []byte(line))
		must(err)
	}
	if len(text) < size {
		log.Fatalf("-objects: %s has fewer than %d bytes of objects", *objectsFile, size)
	}
	p.text = string(text) + string(text[:size])
	return p
}
