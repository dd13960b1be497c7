package main

import (
	"fmt"
	"maps"
	"math/rand"
	"slices"
)

// setup is what one side trusts, and what the other side presents.
type setup struct {
	trusted, presented, revoked []*draft
}

type list = []*draft

// chain has a root, intermediate authorities and a leaf, in this order.
func chain(intermediates int) (list, setup) {
	all := list{authority("root", nil)}
	for i := range intermediates {
		all = append(all, authority(fmt.Sprint("intermediate ", i), all[i]))
	}
	all = append(all, leafOf(all[intermediates]))
	presented := slices.Clone(all[1:])
	slices.Reverse(presented)
	return all, setup{trusted: all[:1], presented: presented}
}

func sorted[T any](all map[string]T) []string { return slices.Sorted(maps.Keys(all)) }

// namedSetups are tried in real handshakes.
func namedSetups() map[string]setup {
	setups := shapes()
	for name, apply := range traits {
		for at, position := range []string{"root", "intermediate", "leaf"} {
			all, s := chain(1)
			apply(all[at])
			setups[position+": "+name] = s
		}
		all, s := chain(0)
		s.trusted = list{all[1].with(apply)}
		setups["trusted leaf: "+name] = s
	}
	for name, apply := range nameTraits {
		all, s := chain(0)
		apply(all[1])
		setups["leaf: "+name] = s
	}
	return setups
}

func shapes() map[string]setup {
	root, twin, other := authority("root", nil), authority("root", nil), authority("other", nil)
	bare, bareTwin := authority("bare", nil).with(noKeyID), authority("bare", nil).with(noKeyID)
	middle, middleTwin := authority("middle", root).with(noKeyID), authority("middle", root).with(noKeyID)
	lower := authority("lower", middle)
	old, revoked := middle.signedBy(root).with(expired), middle.signedBy(root)
	forServers := middle.signedBy(root).with(traits["for servers"])
	rootByOther, otherByRoot := root.signedBy(other), other.signedBy(root)
	link := func(d, issuer *draft) *draft {
		return d.signedBy(issuer).with(func(d *draft) { d.AuthorityKeyId = issuer.SubjectKeyId })
	}
	own, plain, struck := leafOf(nil), leafOf(root), leafOf(root)
	_, long := chain(12)
	crowd := func(n int) (all list) {
		for range n {
			all = append(all, authority("middle", other).with(noKeyID))
		}
		return all
	}
	of := func(trusted list, presented ...*draft) setup { return setup{trusted: trusted, presented: presented} }
	return map[string]setup{
		"an unknown authority":                    of(list{root}, leafOf(other)),
		"an unknown authority that is sent along": of(list{root}, leafOf(other), other),
		"an unknown authority of the same name":   of(list{root}, leafOf(twin), twin),
		"a trusted chain behind a stranger":       of(list{root}, leafOf(other), plain, root),
		"a leaf that a leaf has signed":           of(list{root}, leafOf(plain), plain),
		"a leaf that a trusted leaf has signed":   of(list{own}, leafOf(own)),
		"a self-signed leaf":                      of(list{root}, own),
		"a trusted self-signed leaf":              of(list{own}, own),
		"a copy of a trusted self-signed leaf":    of(list{own}, own.signedBy(own)),
		"the first of two roots of one name":      of(list{bare, bareTwin}, leafOf(bare)),
		"the second of two roots of one name":     of(list{bare, bareTwin}, leafOf(bareTwin)),
		"a renewed root after the expired one":    of(list{root.signedBy(root).with(expired), root}, leafOf(root)),
		"the root is sent along":                  of(list{root}, leafOf(middle), middle, root),
		"a missing intermediate":                  of(list{root}, leafOf(middle)),
		"a trusted intermediate":                  of(list{middle}, leafOf(middle)),
		"a trusted intermediate, an expired root": of(list{middle, root.signedBy(root).with(expired)}, leafOf(middle)),
		"intermediates out of order":              of(list{root}, leafOf(lower), middle, other, lower, lower),
		"two intermediates of one name":           of(list{root}, leafOf(middle), middleTwin, middle),
		"an expired intermediate first":           of(list{root}, leafOf(middle), old, middle),
		"an intermediate for servers first":       of(list{root}, leafOf(middle), forServers, middle),
		"a cross-signed root":                     of(list{other}, leafOf(root), root, rootByOther),
		"an expired cross-signature":              of(list{root}, leafOf(root), root.signedBy(other).with(expired)),
		"a loop that is sent":                     of(list{bare}, leafOf(root), rootByOther, otherByRoot),
		"a loop that is trusted":                  of(list{rootByOther, otherByRoot}, leafOf(root)),
		"a loop before its roots":                 of(list{rootByOther, otherByRoot, root, other}, leafOf(root)),
		"a rollover of the root's key":            of(list{link(root, twin), link(twin, root), twin}, leafOf(root)),
		"a rollover that is sent":                 of(list{twin}, leafOf(root), link(root, twin)),
		"an unreadable extra certificate":         of(list{root}, leafOf(root), leafOf(other).with(traits["a negative serial"])),
		"twelve intermediates":                    long,
		"the issuer among 90 of its name":         of(list{root}, append(append(list{leafOf(middle)}, crowd(90)...), middle)...),
		"the issuer among 110 of its name":        of(list{root}, append(append(list{leafOf(middle)}, crowd(110)...), middle)...),
		"revoked: the leaf":                       {list{root}, list{struck}, list{struck}},
		"revoked: another leaf":                   {list{root}, list{leafOf(root)}, list{struck}},
		"revoked: the intermediate":               {list{root}, list{leafOf(middle), middle}, list{middle}},
		"revoked: an unused intermediate":         {list{root}, list{leafOf(middle), middle, revoked}, list{revoked}},
		"revoked: the root, not sent":             {list{root}, list{leafOf(root)}, list{root}},
		"revoked: the root, sent":                 {list{root}, list{leafOf(root), root}, list{root}},
	}
}

// furtherSetups are too many for handshakes. It has `count` random ones of each kind.
func furtherSetups(random *rand.Rand, count int) map[string]setup {
	setups, limits := map[string]setup{}, constraints()
	for _, limit := range sorted(limits) {
		for _, name := range sorted(nameTraits) {
			all, s := chain(1)
			at := random.Intn(2)
			limits[limit](all[at])
			nameTraits[name](all[2-random.Intn(2-at)])
			setups[limit+", "+name] = s
		}
	}
	every := maps.Clone(traits)
	maps.Copy(every, nameTraits)
	maps.Copy(every, limits)
	keys := sorted(every)
	pick := func() string { return keys[random.Intn(len(keys))] }
	for i := range count {
		setups[fmt.Sprint("policies ", i)] = randomPolicies(random)
		setups[fmt.Sprint("graph ", i)] = randomGraph(random, func() trait { return every[pick()] })
		all, s := chain(1)
		name := pick()
		all[1+random.Intn(2)].with(every[name], changedByte(random))
		setups[fmt.Sprint("a changed byte ", i, ", ", name)] = s
	}
	return setups
}

// randomGraph lets a few authorities, some of one name, sign each other.
func randomGraph(random *rand.Rand, pick func() trait) (s setup) {
	var owners list
	for range 4 {
		owners = append(owners, authority(fmt.Sprint("authority ", random.Intn(3)), nil))
	}
	anyone := func() *draft { return owners[random.Intn(len(owners))] }
	unusual := func(d *draft) *draft {
		if random.Intn(3) == 0 {
			return d.with(pick())
		}
		return d
	}
	s.presented = list{unusual(leafOf(anyone()))}
	for range random.Intn(8) {
		s.presented = append(s.presented, unusual(anyone().signedBy(anyone())))
	}
	for range 1 + random.Intn(2) {
		s.trusted = append(s.trusted, unusual(anyone().signedBy(anyone())))
	}
	return s
}

func randomPolicies(random *rand.Rand) setup {
	ids := [][]byte{{6, 4, 85, 29, 32, 0}, {6, 2, 42, 1}, {6, 2, 42, 2}, {6, 2, 42, 3}}
	all, s := chain(1 + random.Intn(3))
	for _, d := range all {
		var policies, limits [][]byte
		for _, id := range ids {
			if random.Intn(2) == 0 {
				policies = append(policies, element(0x30, id))
			}
		}
		for _, tag := range []byte{0x80, 0x81} {
			if random.Intn(2) == 0 {
				limits = append(limits, []byte{tag, 1, byte(random.Intn(4))})
			}
		}
		d.with(extension(true, element(0x30, policies...), 2, 5, 29, 32), extension(true, element(0x30, limits...), 2, 5, 29, 36))
		if random.Intn(3) == 0 {
			d.with(extension(true, element(0x30, element(0x30, ids[random.Intn(4)], ids[1+random.Intn(3)])), 2, 5, 29, 33))
		}
		if random.Intn(3) == 0 {
			d.with(extension(true, []byte{2, 1, byte(random.Intn(2))}, 2, 5, 29, 54))
		}
	}
	return s
}

// changedByte changes one byte before the certificate is signed, so that only the parser can object.
func changedByte(random *rand.Rand) trait {
	place, bit := random.Float64(), random.Intn(8)
	return func(d *draft) {
		d.edit = func(signed []byte) []byte {
			signed[int(place*float64(len(signed)))] ^= 1 << bit
			return signed
		}
	}
}
