// Signed requests to Cairn's admin port and S3 port. Nothing is repeated here: the sidecar repeats whole calls.

package main

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	requestTimeout = 30 * time.Second
	answerBytesMax = 32 << 20 // the list of 5,000 users with 16 keys each fits
)

// cairn is used by one call at a time.
type cairn struct {
	options    options
	client     *http.Client
	adminIndex int
}

// refusal is an answer of Cairn that is no success.
type refusal struct {
	what   string
	status int
	Text   string `xml:"Message" json:"error"`
}

func (r *refusal) Error() string {
	text := fmt.Sprintf("Cairn answers %s with %d: %s", r.what, r.status, r.Text)
	if r.status == http.StatusForbidden {
		text += " (the driver needs the root keys, and the server's --region)"
	}
	return text
}

// GRPCStatus is never NotFound, which the sidecar takes for a deletion that is done, nor AlreadyExists, whose text it drops.
func (r *refusal) GRPCStatus() *status.Status {
	if r.status >= http.StatusInternalServerError {
		return status.New(codes.Unavailable, r.Error())
	}
	return status.New(codes.FailedPrecondition, r.Error())
}

// isRefusal is true only of Cairn's own answers: the 404 of a proxy or of a gateway's admin port proves nothing.
func isRefusal(err error, httpStatus int) bool {
	var r *refusal
	return errors.As(err, &r) && r.status == httpStatus
}

func newCairn(o options) (*cairn, error) {
	transport := &http.Transport{IdleConnTimeout: time.Second}
	if o.caFile != "" {
		pem, err := os.ReadFile(o.caFile)
		if err != nil {
			return nil, fmt.Errorf("--ca-file: %w", err)
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
		if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("--ca-file %s holds no certificate in PEM", o.caFile)
		}
	}
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &cairn{options: o, client: &http.Client{Transport: transport, Timeout: requestTimeout, CheckRedirect: stay}}, nil
}

// send gives the body of a success; that of a refusal it reads with `decode`.
func (c *cairn) send(ctx context.Context, method, address string, header http.Header, body []byte,
	decode func([]byte, any) error) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	digest := fmt.Sprintf("%x", sha256.Sum256(body))
	request.Header = header
	request.Header.Set("X-Amz-Content-Sha256", digest)
	keys := aws.Credentials{AccessKeyID: c.options.accessKey, SecretAccessKey: c.options.secretKey}
	if err := signer.NewSigner().SignHTTP(ctx, keys, request, digest, "s3", c.options.region, time.Now()); err != nil {
		return nil, err
	}
	response, err := c.client.Do(request)
	if err != nil {
		return nil, status.Errorf(codes.Unavailable, "Cairn does not answer: %v", err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(response.Body, answerBytesMax))
	if err != nil {
		return nil, status.Errorf(codes.Unavailable, "Cairn's answer is cut off: %v", err)
	}
	if response.StatusCode < http.StatusMultipleChoices {
		return answer, nil
	}
	r := &refusal{what: method + " " + request.URL.RequestURI(), status: response.StatusCode}
	if decode(answer, r) != nil || r.Text == "" {
		return nil, status.Errorf(codes.Unavailable, "%s answers %d, but is not the expected Cairn port: check --admin "+
			"(of cairn server or of voters, not of a gateway) and --s3", request.URL.Host, r.status)
	}
	return nil, r
}

// admin leaves a voter that does not serve: the next try of the call goes to another.
func (c *cairn) admin(ctx context.Context, method, route string, body []byte) ([]byte, error) {
	answer, err := c.send(ctx, method, c.options.admins[c.adminIndex]+"/admin/v1/"+route, http.Header{}, body, json.Unmarshal)
	if status.Code(err) == codes.Unavailable {
		c.adminIndex = (c.adminIndex + 1) % len(c.options.admins)
	}
	return answer, err
}

func (c *cairn) get(ctx context.Context, route string, answer any) error {
	body, err := c.admin(ctx, http.MethodGet, route, nil)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, answer)
}

type object = map[string]any

func (c *cairn) post(ctx context.Context, route string, members object) error {
	body, err := json.Marshal(members)
	if err == nil {
		_, err = c.admin(ctx, http.MethodPost, route, body)
	}
	return err
}

func (c *cairn) s3(ctx context.Context, method, target string, header http.Header, document string) error {
	sum := md5.Sum([]byte(document))
	header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
	_, err := c.send(ctx, method, c.options.s3+"/"+target, header, []byte(document), xml.Unmarshal)
	return err
}
