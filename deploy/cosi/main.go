// cairn-cosi is Cairn's driver for the Container Object Storage Interface: docs/reference/kubernetes.md.
//
// It keeps no state. What it has made carries a mark in Cairn itself, set by the request that makes it, so a call may be cut off
// anywhere and repeated.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	cosi "sigs.k8s.io/container-object-storage-interface/proto"
)

const usage = `cairn-cosi --admin URL --s3 URL [OPTION...]

Makes buckets and users in Cairn for COSI's BucketClaim and BucketAccess. It runs beside COSI's sidecar.
The root keys come from CAIRN_ACCESS_KEY and CAIRN_SECRET_KEY.

  --admin URL      the admin port of cairn server, as http://cairn:9001, or those of the voters with commas between
  --s3 URL         the S3 port, as http://cairn:9000
  --endpoint URL   the S3 port as applications reach it: it stands in their Secrets (default: that of --s3)
  --name NAME      the driverName of classes, and the mark on what this driver makes (default cosi.cairn)
  --region REGION  the region of the server (default us-east-1)
  --ca-file FILE   certificates to trust for https, in place of the system's
  --socket PATH    where the sidecar calls (default /var/lib/cosi/cosi.sock)
`

// COSI's rule for names of drivers, in lower case: the sidecar compares without regard to case, marks do not.
var driverName = regexp.MustCompile(`^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$`)

type options struct {
	admins                                     []string
	s3, endpoint, name, region, caFile, socket string
	accessKey, secretKey                       string
}

func parseOptions() (options, error) {
	o := options{accessKey: os.Getenv("CAIRN_ACCESS_KEY"), secretKey: os.Getenv("CAIRN_SECRET_KEY")}
	admins := flag.String("admin", "", "")
	flag.StringVar(&o.s3, "s3", "", "")
	flag.StringVar(&o.endpoint, "endpoint", "", "")
	flag.StringVar(&o.name, "name", "cosi.cairn", "")
	flag.StringVar(&o.region, "region", "us-east-1", "")
	flag.StringVar(&o.caFile, "ca-file", "", "")
	flag.StringVar(&o.socket, "socket", "/var/lib/cosi/cosi.sock", "")
	flag.Usage = func() { fmt.Print(usage) }
	flag.Parse()
	if flag.NArg() > 0 {
		return o, fmt.Errorf("%q is not an option: see --help", flag.Arg(0))
	}
	if o.endpoint == "" {
		o.endpoint = o.s3
	}
	if !driverName.MatchString(o.name) {
		return o, fmt.Errorf("--name %q: use up to 63 lowercase letters, digits, dots and dashes", o.name)
	}
	if o.accessKey == "" || o.secretKey == "" {
		return o, errors.New("set CAIRN_ACCESS_KEY and CAIRN_SECRET_KEY to the root keys")
	}
	addresses := [][2]string{{"--s3", o.s3}, {"--endpoint", o.endpoint}}
	for admin := range strings.SplitSeq(*admins, ",") {
		if !strings.Contains(admin, "://") { // as the verbs of cairn take it
			admin = "http://" + admin
		}
		o.admins, addresses = append(o.admins, admin), append(addresses, [2]string{"--admin", admin})
	}
	for _, address := range addresses {
		if !isOrigin(address[1]) {
			return o, fmt.Errorf("%s needs an address like http://HOST:PORT or https://HOST:PORT, without a path", address[0])
		}
	}
	return o, nil
}

func isOrigin(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && (text == "http://"+u.Host || text == "https://"+u.Host)
}

// listen takes the socket over from a driver that has died, and never from one that runs: the lock ends with its process.
func listen(socket string) (net.Listener, error) {
	lock, err := syscall.Open(socket+".lock", syscall.O_CREAT|syscall.O_RDWR|syscall.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("--socket %s: %w: its directory must exist and be writable", socket, err)
	}
	if err := syscall.Flock(lock, syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, fmt.Errorf("another driver serves %s: stop that one, or give this one its own --socket and --name", socket)
	} else if err != nil {
		return nil, fmt.Errorf("lock %s.lock: %w", socket, err)
	}
	if found, err := os.Lstat(socket); err == nil && found.Mode().Type() == os.ModeSocket {
		if err := os.Remove(socket); err != nil {
			return nil, err
		}
	}
	return net.Listen("unix", socket)
}

// oneAtATime lets calls take turns: the sidecar sends 40 at once, and a grant must not pass the deletion of its bucket.
// It logs requests and never answers, which hold secrets.
func oneAtATime() grpc.UnaryServerInterceptor {
	turn := make(chan struct{}, 1)
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
		case <-ctx.Done():
			return nil, status.FromContextError(ctx.Err()).Err()
		}
		answer, err := handle(ctx, request)
		if err != nil {
			slog.Warn("refused", "call", info.FullMethod, "request", request, "why", status.Convert(err).Message())
		} else {
			slog.Info("done", "call", info.FullMethod, "request", request)
		}
		return answer, err
	}
}

func serve() error {
	o, err := parseOptions()
	if err != nil {
		return err
	}
	client, err := newCairn(o)
	if err != nil {
		return err
	}
	listener, err := listen(o.socket)
	if err != nil {
		return err
	}
	server := grpc.NewServer(grpc.UnaryInterceptor(oneAtATime()))
	d := &driver{options: o, cairn: client}
	cosi.RegisterIdentityServer(server, d)
	cosi.RegisterProvisionerServer(server, d)
	ended, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	context.AfterFunc(ended, server.GracefulStop)
	slog.Info("serving", "name", o.name, "socket", o.socket, "admin", o.admins, "s3", o.s3)
	return server.Serve(listener)
}

type driver struct {
	cosi.UnimplementedIdentityServer
	cosi.UnimplementedProvisionerServer
	options options
	cairn   *cairn
}

func (d *driver) DriverGetInfo(context.Context, *cosi.DriverGetInfoRequest) (*cosi.DriverGetInfoResponse, error) {
	return &cosi.DriverGetInfoResponse{Name: d.options.name}, nil
}

func main() {
	if err := serve(); err != nil {
		fmt.Fprintln(os.Stderr, "cairn-cosi:", err)
		os.Exit(1)
	}
}
