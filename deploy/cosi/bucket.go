// Buckets: made with the root keys, and marked by tags that no user of the driver may change.

package main

import (
	"context"
	"fmt"
	"net/http"
	"regexp"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	cosi "sigs.k8s.io/container-object-storage-interface/proto"
)

const (
	driverTag   = "cosi.cairn/driver"
	settingsTag = "cosi.cairn/parameters"
)

// Names go into addresses and policies as they are. What else a name must be, Cairn says.
var bucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)

func refused(format string, values ...any) error {
	return status.Errorf(codes.FailedPrecondition, format, values...)
}

// ownBucket gives the tags of a bucket of this driver, nil where there is no such bucket, and an error for anybody else's.
func (d *driver) ownBucket(ctx context.Context, name string) (map[string]string, error) {
	if !bucketName.MatchString(name) {
		return nil, invalid("%q is not a valid bucket name: use 3 to 63 lowercase letters, digits, dots and dashes", name)
	}
	var shown struct {
		Owner string
		Tags  []struct{ Key, Value string }
	}
	if err := d.cairn.get(ctx, "buckets/show?name="+name, &shown); isRefusal(err, http.StatusNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	tags := map[string]string{}
	for _, tag := range shown.Tags {
		tags[tag.Key] = tag.Value
	}
	switch maker := tags[driverTag]; {
	case maker == "" || shown.Owner != "root": // another account can give its buckets any tag
		return nil, refused("the bucket %s was not made by this driver, and is left alone: docs/reference/kubernetes.md says how to hand one over", name)
	case maker != d.options.name:
		return nil, refused("the bucket %s belongs to the driver %s, and this is %s: set driverName to the owning driver", name, maker, d.options.name)
	}
	return tags, nil
}

// makeBucket sets the marks by the same request. One with tags is refused where the name is taken, for its owner too.
func (d *driver) makeBucket(ctx context.Context, name string, s settings) error {
	// Whatever the server's bucket-defaults are: without ACLs, an upload that names `private` is refused.
	header := http.Header{"X-Amz-Object-Ownership": {"BucketOwnerPreferred"}}
	if s.objectLock {
		header.Set("X-Amz-Bucket-Object-Lock-Enabled", "true")
	}
	const tag = "<Tag><Key>%s</Key><Value>%s</Value></Tag>"
	return d.cairn.s3(ctx, http.MethodPut, name, header, fmt.Sprintf(
		"<CreateBucketConfiguration><LocationConstraint>%s</LocationConstraint><Tags>"+tag+tag+"</Tags></CreateBucketConfiguration>",
		d.options.region, driverTag, d.options.name, settingsTag, s))
}

func (d *driver) configureBucket(ctx context.Context, name string, s settings) error {
	var err error
	if s.retentionMode != "" {
		err = d.cairn.s3(ctx, http.MethodPut, name+"?object-lock", http.Header{}, fmt.Sprintf(
			"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"+
				"<Mode>%s</Mode><Days>%d</Days></DefaultRetention></Rule></ObjectLockConfiguration>", s.retentionMode, s.retentionDays))
	} else if s.versioning && !s.objectLock {
		err = d.cairn.s3(ctx, http.MethodPut, name+"?versioning", http.Header{},
			"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	}
	if err != nil || (s.quotaBytes == noLimit && s.quotaObjects == noLimit) {
		return err
	}
	quota := object{"scope": "bucket", "name": name}
	for member, limit := range map[string]int64{"max_bytes": s.quotaBytes, "max_objects": s.quotaObjects} {
		if limit != noLimit {
			quota[member] = limit
		}
	}
	return d.cairn.post(ctx, "quotas", quota)
}

func (d *driver) DriverCreateBucket(ctx context.Context, r *cosi.DriverCreateBucketRequest) (*cosi.DriverCreateBucketResponse, error) {
	s, err := parseSettings(r.Parameters)
	if err != nil {
		return nil, err
	}
	tags, err := d.ownBucket(ctx, r.Name)
	if err == nil && tags == nil {
		err = d.makeBucket(ctx, r.Name, s)
	} else if err == nil && tags[settingsTag] != s.String() {
		err = refused("the bucket %s exists with other parameters (%s), which cannot be changed: make a new claim", r.Name, tags[settingsTag])
	}
	if err == nil {
		err = d.configureBucket(ctx, r.Name, s)
	}
	if err != nil {
		return nil, err
	}
	// The id must be the name: the sidecar writes that into the Secret, whatever the id is.
	s3 := &cosi.S3{Region: d.options.region, SignatureVersion: cosi.S3SignatureVersion_S3V4}
	return &cosi.DriverCreateBucketResponse{BucketId: r.Name, BucketInfo: &cosi.Protocol{Type: &cosi.Protocol_S3{S3: s3}}}, nil
}

// DriverDeleteBucket deletes no object. The users of a bucket that stays stay too: with them it can be emptied.
func (d *driver) DriverDeleteBucket(ctx context.Context, r *cosi.DriverDeleteBucketRequest) (*cosi.DriverDeleteBucketResponse, error) {
	tags, err := d.ownBucket(ctx, r.BucketId)
	if tags != nil {
		err = d.cairn.s3(ctx, http.MethodDelete, r.BucketId, http.Header{}, "")
		if isRefusal(err, http.StatusConflict) {
			err = refused("the bucket %s is not deleted: delete its objects and their versions first, or set the Bucket's "+
				"deletionPolicy to Retain (%v)", r.BucketId, err)
		}
	}
	if err == nil {
		err = d.deleteUsersOf(ctx, r.BucketId)
	}
	if err != nil {
		return nil, err
	}
	return &cosi.DriverDeleteBucketResponse{}, nil
}
