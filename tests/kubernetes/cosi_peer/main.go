// What stands opposite the driver in tests.
//
//	cosi-peer controller                the logic of COSI's controller, at $KUBECONFIG
//	cosi-peer sidecar SOCKET            that of its sidecar
//	cosi-peer call SOCKET METHOD JSON   one call of the driver; prints its answer, or {"code", "message"}
//
// All that reads and writes objects of Kubernetes or calls the driver is COSI's own code. The loop around it is a stand-in, which
// polls and elects no leader: COSI's is in a module without a release, so its two programs cannot be built from released modules.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	typedcore "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/record"
	"sigs.k8s.io/container-object-storage-interface/client/clientset/versioned"
	"sigs.k8s.io/container-object-storage-interface/client/clientset/versioned/scheme"
	"sigs.k8s.io/container-object-storage-interface/controller/pkg/bucketclaim"
	cosi "sigs.k8s.io/container-object-storage-interface/proto"
	"sigs.k8s.io/container-object-storage-interface/sidecar/pkg/bucket"
	"sigs.k8s.io/container-object-storage-interface/sidecar/pkg/bucketaccess"
	"sigs.k8s.io/container-object-storage-interface/sidecar/pkg/provisioner"
)

const pollEvery = time.Second

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

type listener[T any] interface {
	InitializeKubeClient(kubernetes.Interface)
	InitializeBucketClient(versioned.Interface)
	InitializeEventRecorder(record.EventRecorder)
	Update(ctx context.Context, old, new T) error
	Delete(ctx context.Context, gone T) error
}

// follow shows a listener each object of a kind, and each that has gone, for ever.
func follow[T metav1.Object](resource string, l listener[T]) {
	config := must(clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG")))
	config.QPS = -1
	kube, buckets := must(kubernetes.NewForConfig(config)), must(versioned.NewForConfig(config))
	events := record.NewBroadcaster()
	events.StartRecordingToSink(&typedcore.EventSinkImpl{Interface: kube.CoreV1().Events("")})
	l.InitializeKubeClient(kube)
	l.InitializeBucketClient(buckets)
	l.InitializeEventRecorder(events.NewRecorder(scheme.Scheme, core.EventSource{Component: "cosi"}))
	// The loops take turns. Shown a claim while the sidecar marks it ready, COSI's controller writes "not ready" over that for good.
	turn := must(syscall.Open(filepath.Dir(os.Getenv("KUBECONFIG")), syscall.O_RDONLY, 0))
	for before := map[types.UID]T{}; ; time.Sleep(pollEvery) {
		must(0, syscall.Flock(turn, syscall.LOCK_EX))
		now := map[types.UID]T{}
		list := must(buckets.ObjectstorageV1alpha1().RESTClient().Get().Resource(resource).Do(ctx).Get())
		for _, item := range must[[]runtime.Object](meta.ExtractList(list)) {
			object := item.(T)
			now[object.GetUID()] = object
			report(l.Update(ctx, object, object))
		}
		for uid, object := range before {
			if _, isThere := now[uid]; !isThere {
				report(l.Delete(ctx, object))
			}
		}
		before = now
		must(0, syscall.Flock(turn, syscall.LOCK_UN))
	}
}

func report(err error) {
	if err != nil {
		log.Print(err)
	}
}

func call(socket, name, text string) {
	service := cosi.File_cosi_proto.Services().ByName("Provisioner")
	method := service.Methods().ByName(protoreflect.Name(name))
	request, answer := dynamicpb.NewMessage(method.Input()), dynamicpb.NewMessage(method.Output())
	must(0, protojson.Unmarshal([]byte(text), request))
	connection := must(grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials())))
	if err := connection.Invoke(ctx, fmt.Sprintf("/%s/%s", service.FullName(), name), request, answer); err != nil {
		refusal := map[string]string{"code": status.Code(err).String(), "message": status.Convert(err).Message()}
		fmt.Println(string(must(json.Marshal(refusal))))
	} else {
		fmt.Println(protojson.Format(answer))
	}
}

func main() {
	switch os.Args[1] {
	case "controller":
		follow("bucketclaims", bucketclaim.NewBucketClaimListener())
	case "sidecar":
		driver := must(provisioner.NewDefaultCOSIProvisionerClient(ctx, "unix://"+os.Args[2], false))
		name := must(driver.DriverGetInfo(ctx, &cosi.DriverGetInfoRequest{})).Name
		go follow("buckets", bucket.NewBucketListener(name, driver))
		follow("bucketaccesses", bucketaccess.NewBucketAccessListener(name, driver))
	case "call":
		call(os.Args[2], os.Args[3], os.Args[4])
	}
}
