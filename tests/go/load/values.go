package main

import (
	"fmt"
	"math/rand"
	"strings"
)

// Much larger than the dictionary of a compressed value file, so that no value is found there whole.
const realisticPoolBytes = 16 << 20

// valuesOf returns a function that picks a value of the given size, as the flags ask for it.
func valuesOf(size int) func(r *rand.Rand) string {
	pool := randomValue(size + *valuePool)
	if *realistic {
		pool = realisticPool(size)
	}
	return func(r *rand.Rand) string { return pool[r.Intn(len(pool)-size+1):][:size] }
}

var realisticPools = map[int]string{}

func realisticPool(size int) string {
	if realisticPools[size] == "" {
		realisticPools[size] = objectLike(rand.New(rand.NewSource(1)), size+realisticPoolBytes)
	}
	return realisticPools[size]
}

func randomValue(size int) string {
	bytes := make([]byte, size)
	rand.New(rand.NewSource(1)).Read(bytes)
	return string(bytes)
}

var phrases = randomValue(8192)

// objectLike returns a value that compresses about as well as a Kubernetes object: shared phrases between random IDs.
func objectLike(r *rand.Rand, size int) string {
	var value strings.Builder
	for value.Len() < size {
		fmt.Fprintf(&value, "%s%08x", phrases[64*r.Intn(128):][:64], r.Uint32())
	}
	return value.String()[:size]
}
