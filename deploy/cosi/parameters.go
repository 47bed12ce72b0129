// The parameters of a BucketClass and of a BucketAccessClass. All are judged before anything is made.

package main

import (
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	noLimit          = -1
	retentionDaysMax = 36500
)

type settings struct {
	versioning, objectLock   bool
	retentionMode            string
	retentionDays            int64
	quotaBytes, quotaObjects int64
}

// String stands in a tag of the bucket, where a later release compares it: it must stay as it is.
func (s settings) String() string {
	words := []string{fmt.Sprintf("versioning=%t objectLock=%t", s.versioning, s.objectLock)}
	if s.retentionMode != "" {
		words = append(words, fmt.Sprintf("retentionMode=%s retentionDays=%d", s.retentionMode, s.retentionDays))
	}
	if s.quotaBytes != noLimit {
		words = append(words, fmt.Sprintf("quotaSize=%d", s.quotaBytes))
	}
	if s.quotaObjects != noLimit {
		words = append(words, fmt.Sprintf("quotaObjects=%d", s.quotaObjects))
	}
	return strings.Join(words, " ")
}

// A parameter takes its text in, or tells that it is not what it `wants`.
type parameter struct {
	wants string
	take  func(text string) bool
}

func boolean(target *bool) parameter {
	return parameter{`"true" or "false"`, func(text string) bool {
		*target = text == "true"
		return text == "true" || text == "false"
	}}
}

var amountText = regexp.MustCompile(`^([0-9]+)(?:([kKMGTP])(i?))?B?$`)

// parseAmount reads 10G and 10GB as powers of 1,000, 10Gi and 10GiB as powers of 1,024.
func parseAmount(text string) (int64, bool) {
	parts := amountText.FindStringSubmatch(text)
	if parts == nil {
		return 0, false
	}
	base, unit := int64(1000), int64(1)
	if parts[3] != "" {
		base = 1024
	}
	if parts[2] != "" {
		for range strings.Index("KMGTP", strings.ToUpper(parts[2])) + 1 {
			unit *= base
		}
	}
	number, err := strconv.ParseInt(parts[1], 10, 64)
	return number * unit, err == nil && number <= math.MaxInt64/unit
}

func invalid(format string, values ...any) error {
	return status.Errorf(codes.InvalidArgument, format, values...)
}

func takeAll(class string, given map[string]string, known map[string]parameter) error {
	for _, name := range slices.Sorted(maps.Keys(given)) {
		p, isKnown := known[name]
		if !isKnown {
			return invalid("a %s has no parameter %q: it takes %s", class, name, strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		}
		if !p.take(given[name]) {
			return invalid("the parameter %s of the %s is %q: it must be %s", name, class, given[name], p.wants)
		}
	}
	return nil
}

func parseSettings(given map[string]string) (settings, error) {
	s := settings{quotaBytes: noLimit, quotaObjects: noLimit}
	err := takeAll("BucketClass", given, map[string]parameter{
		"versioning": boolean(&s.versioning),
		"objectLock": boolean(&s.objectLock),
		"retentionMode": {"GOVERNANCE or COMPLIANCE", func(text string) bool {
			s.retentionMode = text
			return text == "GOVERNANCE" || text == "COMPLIANCE"
		}},
		"retentionDays": {fmt.Sprintf("a number from 1 to %d", retentionDaysMax), func(text string) bool {
			days, err := strconv.ParseInt(text, 10, 64)
			s.retentionDays = days
			return err == nil && days >= 1 && days <= retentionDaysMax
		}},
		"quotaSize": {"a whole number, such as 500MB or 10Gi", func(text string) (ok bool) {
			s.quotaBytes, ok = parseAmount(text)
			return ok
		}},
		"quotaObjects": {"a whole number, such as 5000 or 100k", func(text string) (ok bool) {
			s.quotaObjects, ok = parseAmount(text)
			return ok && !strings.HasSuffix(text, "B")
		}},
	})
	switch {
	case err != nil:
		return s, err
	case s.objectLock && given["versioning"] == "false":
		return s, invalid(`objectLock needs versioning: remove versioning: "false" from the BucketClass`)
	case (s.retentionMode == "") != (s.retentionDays == 0):
		return s, invalid("give the BucketClass both retentionMode and retentionDays, or neither")
	case s.retentionMode != "" && !s.objectLock:
		return s, invalid(`a retention needs objectLock: "true" in the BucketClass`)
	}
	s.versioning = s.versioning || s.objectLock
	return s, nil
}

func parseReadOnly(given map[string]string) (readOnly bool, err error) {
	err = takeAll("BucketAccessClass", given, map[string]parameter{"readOnly": boolean(&readOnly)})
	return readOnly, err
}
