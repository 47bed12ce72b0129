package main

import (
	"fmt"
	"maps"
	"math/big"
	"math/rand"
	"slices"
	"strings"
	"testing"
)

// Against arithmetic that cannot overflow.
func TestAmountsAreExactOrRefused(t *testing.T) {
	units := map[string]int64{"": 1, "B": 1, "k": 1e3, "KB": 1e3, "Ki": 1 << 10, "M": 1e6, "MiB": 1 << 20, "GB": 1e9, "Gi": 1 << 30,
		"T": 1e12, "Ti": 1 << 40, "P": 1e15, "PiB": 1 << 50}
	chance := rand.New(rand.NewSource(1))
	for range 1000 {
		number := chance.Uint64() >> chance.Intn(64)
		for unit, factor := range units {
			wanted := new(big.Int).Mul(new(big.Int).SetUint64(number), big.NewInt(factor))
			got, ok := parseAmount(fmt.Sprint(number, unit))
			if ok != wanted.IsInt64() || (ok && got != wanted.Int64()) {
				t.Fatalf("%d%s: got %d, %t, wanted %s", number, unit, got, ok, wanted)
			}
		}
	}
	for _, text := range []string{"", "G", "-1", "+1", "1.5G", "1 G", "1m", "1i", "1e3", "1G\n", "1GG"} {
		if _, ok := parseAmount(text); ok {
			t.Errorf("%q is taken", text)
		}
	}
}

func TestWhatIsTakenMeansTheSameAsItsTag(t *testing.T) {
	texts := map[string][]string{"versioning": {"true", "false", "yes"}, "objectLock": {"true", "false", ""},
		"retentionMode": {"GOVERNANCE", "COMPLIANCE", "<b>"}, "retentionDays": {"1", "36500", "0", "36501"},
		"quotaSize": {"0", "10Gi", "-1"}, "quotaObjects": {"0", "100k", "1GB"}}
	chance, takenCount := rand.New(rand.NewSource(1)), 0
	for range 10000 {
		given := map[string]string{}
		for _, name := range slices.Sorted(maps.Keys(texts)) {
			if chance.Intn(2) == 0 {
				given[name] = texts[name][chance.Intn(len(texts[name]))]
			}
		}
		s, err := parseSettings(given)
		if err != nil {
			continue
		}
		takenCount++
		tagged := map[string]string{}
		for word := range strings.FieldsSeq(s.String()) {
			name, text, _ := strings.Cut(word, "=")
			tagged[name] = text
		}
		if again, err := parseSettings(tagged); err != nil || again != s {
			t.Fatalf("%v has the tag %q, which means %q, %v", given, s, again, err)
		}
	}
	if takenCount == 0 {
		t.Fatal("nothing was taken")
	}
}
