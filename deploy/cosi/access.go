// Accesses: each is a user of the operator's account, with one key and one policy of his own.

package main

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	cosi "sigs.k8s.io/container-object-storage-interface/proto"
)

var userName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// Nothing here changes the bucket itself, opens it to others or passes a retention.
var (
	readActions = []string{"s3:ListBucket", "s3:ListBucketVersions", "s3:GetBucketLocation", "s3:GetBucketVersioning",
		"s3:GetBucketObjectLockConfiguration", "s3:GetObject", "s3:GetObjectVersion", "s3:GetObjectAttributes",
		"s3:GetObjectVersionAttributes", "s3:GetObjectTagging", "s3:GetObjectVersionTagging", "s3:GetObjectRetention",
		"s3:GetObjectLegalHold"}
	writeActions = []string{"s3:PutObject", "s3:DeleteObject", "s3:DeleteObjectVersion", "s3:PutObjectTagging",
		"s3:PutObjectVersionTagging", "s3:DeleteObjectTagging", "s3:DeleteObjectVersionTagging", "s3:PutObjectRetention",
		"s3:ListBucketMultipartUploads", "s3:ListMultipartUploadParts", "s3:AbortMultipartUpload"}
)

func policyText(bucket string, readOnly bool) (string, error) {
	resources := []string{"arn:aws:s3:::" + bucket, "arn:aws:s3:::" + bucket + "/*"}
	statements := []object{{"Effect": "Allow", "Action": readActions, "Resource": resources}}
	if !readOnly {
		// Many clients name an ACL with each upload.
		closed := object{"StringEquals": object{"s3:x-amz-acl": []string{"private", "bucket-owner-full-control"}}}
		statements = append(statements, object{"Effect": "Allow", "Action": writeActions, "Resource": resources},
			object{"Effect": "Allow", "Action": "s3:PutObjectAcl", "Resource": resources, "Condition": closed})
	}
	text, err := json.Marshal(object{"Version": "2012-10-17", "Statement": statements})
	return string(text), err
}

// mark is a user's access key and the name of his policy, and by either the driver knows him: the key is made with him, and the
// policy stays when an operator deletes the key. A later release must arrive at the same.
func (d *driver) mark(bucket, user string) string {
	sum := sha256.Sum256([]byte(d.options.name + "/" + bucket + "/" + user))
	return "COSI" + base32.StdEncoding.EncodeToString(sum[:10])
}

// secretKey is the same in every call: the sidecar repeats a grant, but never writes a Secret twice.
func (d *driver) secretKey(mark string) string {
	mac := hmac.New(sha256.New, []byte(d.options.secretKey))
	mac.Write([]byte("cairn-cosi secret key " + mark))
	return fmt.Sprintf("%x", mac.Sum(nil)[:20])
}

type key struct {
	AccessKey string `json:"access_key"`
}

type user struct {
	Name           string
	InlinePolicies []string `json:"inline_policies"`
	Keys           []key
}

func (d *driver) hasMade(u user, bucket string) bool {
	mark := d.mark(bucket, u.Name)
	return slices.Contains(u.Keys, key{mark}) || slices.Contains(u.InlinePolicies, mark)
}

// ownUser tells whether this driver's user for that bucket is there; anybody else of his name is an error.
func (d *driver) ownUser(ctx context.Context, bucket, name string) (bool, error) {
	if !userName.MatchString(name) {
		return false, invalid("%q is not a valid user name: use up to 64 letters, digits, dots, dashes and underscores", name)
	}
	var u user
	if err := d.cairn.get(ctx, "users/show?name="+name, &u); isRefusal(err, http.StatusNotFound) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	if !d.hasMade(u, bucket) {
		return false, refused("the user %s was not made by the driver %s for the bucket %s, and is left alone: see `cairn user show %s`",
			name, d.options.name, bucket, name)
	}
	return true, nil
}

func (d *driver) grant(ctx context.Context, bucket, name string, readOnly bool) error {
	if tags, err := d.ownBucket(ctx, bucket); err != nil {
		return err
	} else if tags == nil {
		return refused("Cairn has no bucket %s: make a new claim", bucket)
	}
	isThere, err := d.ownUser(ctx, bucket, name)
	if err != nil {
		return err
	}
	mark := d.mark(bucket, name)
	if isThere { // the root keys may be others than at the first try
		err = d.cairn.post(ctx, "keys", object{"user": name, "access_key": mark, "secret_key": d.secretKey(mark), "replace": true})
	} else {
		err = d.cairn.post(ctx, "users", object{"name": name, "account": "root", "access_key": mark, "secret_key": d.secretKey(mark)})
	}
	if err != nil {
		return err
	}
	policy, err := policyText(bucket, readOnly)
	if err != nil {
		return err
	}
	return d.cairn.post(ctx, "policies", object{"name": mark, "user": name, "policy": policy})
}

func (d *driver) DriverGrantBucketAccess(ctx context.Context,
	r *cosi.DriverGrantBucketAccessRequest) (*cosi.DriverGrantBucketAccessResponse, error) {
	if r.AuthenticationType != cosi.AuthenticationType_Key {
		return nil, invalid("Cairn supports only access keys: set authenticationType: Key in the BucketAccessClass")
	}
	readOnly, err := parseReadOnly(r.Parameters)
	if err == nil {
		err = d.grant(ctx, r.BucketId, r.Name, readOnly)
	}
	if err != nil {
		return nil, err
	}
	mark := d.mark(r.BucketId, r.Name)
	secrets := map[string]string{"endpoint": d.options.endpoint, "region": d.options.region,
		"accessKeyID": mark, "accessSecretKey": d.secretKey(mark)}
	return &cosi.DriverGrantBucketAccessResponse{AccountId: d.options.name + "/" + r.Name,
		Credentials: map[string]*cosi.CredentialDetails{"s3": {Secrets: secrets}}}, nil
}

func (d *driver) DriverRevokeBucketAccess(ctx context.Context,
	r *cosi.DriverRevokeBucketAccessRequest) (*cosi.DriverRevokeBucketAccessResponse, error) {
	// Every sidecar asks its driver to revoke every access, and lets the BucketAccess go at the first success.
	name, isOwn := strings.CutPrefix(r.AccountId, d.options.name+"/")
	if !isOwn {
		return nil, refused("the access %q was not granted by the driver %s, so it was not revoked", r.AccountId, d.options.name)
	}
	isThere, err := d.ownUser(ctx, r.BucketId, name)
	if isThere {
		err = d.cairn.post(ctx, "users/delete", object{"name": name})
	}
	if err != nil {
		return nil, err
	}
	return &cosi.DriverRevokeBucketAccessResponse{}, nil
}

// deleteUsersOf ends the accesses that the sidecar never revokes: one that is deleted with its claim, or before it was granted.
func (d *driver) deleteUsersOf(ctx context.Context, bucket string) error {
	var all struct {
		Users []user
		Keys  []struct {
			key
			User string
		}
	}
	for _, route := range []string{"users", "keys"} {
		if err := d.cairn.get(ctx, route, &all); err != nil {
			return err
		}
	}
	keys := map[string][]key{}
	for _, k := range all.Keys {
		keys[k.User] = append(keys[k.User], k.key)
	}
	for _, u := range all.Users {
		if u.Keys = keys[u.Name]; d.hasMade(u, bucket) {
			if err := d.cairn.post(ctx, "users/delete", object{"name": u.Name}); err != nil {
				return err
			}
		}
	}
	return nil
}
