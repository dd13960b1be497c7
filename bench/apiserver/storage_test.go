// Kubernetes' own storage benchmarks, against a server that is already running. See bench/report/apiserver.js.
package apiserver

import (
	"flag"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3"
	benchmarks "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/apiserver/pkg/storage/value/encrypt/identity"
	"k8s.io/utils/clock"
)

var endpoint = flag.String("endpoint", "", "the server's client address")

func tenThousandPods() benchmarks.BenchmarkData { return benchmarks.PrepareBenchmarkData(50, 200, 500) }

func BenchmarkWrite(b *testing.B) {
	benchmarks.RunBenchmarkWriteThroughput(b.Context(), b, openStore(b), tenThousandPods(), false, nil)
}

func BenchmarkList(b *testing.B) {
	store, pods := openStore(b), tenThousandPods()
	must(b, benchmarks.PrecreateBenchmarkPods(b.Context(), store, pods))
	benchmarks.RunBenchmarkStoreList(b.Context(), b, store, pods, false)
}

// openStore stores pods as protobuf, as kube-apiserver does.
func openStore(b *testing.B) storage.Interface {
	scheme := runtime.NewScheme()
	metav1.AddToGroupVersion(scheme, metav1.SchemeGroupVersion)
	must(b, corev1.AddToScheme(scheme))
	format := protobuf.NewSerializer(scheme, scheme)
	codec := serializer.NewCodecFactory(scheme).CodecForVersions(format, format, corev1.SchemeGroupVersion, corev1.SchemeGroupVersion)
	client, err := kubernetes.New(clientv3.Config{Endpoints: []string{*endpoint}})
	must(b, err)
	var versions storage.APIObjectVersioner
	store, err := etcd3.New(client, etcd3.NewCompactor(client.Client, 0, clock.RealClock{}, nil), codec,
		func() runtime.Object { return &corev1.Pod{} }, func() runtime.Object { return &corev1.PodList{} },
		nil, "/registry", "/pods/", corev1.Resource("pods"), identity.NewEncryptCheckTransformer(),
		etcd3.NewDefaultLeaseManagerConfig(), etcd3.NewDefaultDecoder(codec, versions), versions)
	must(b, err)
	return store
}

func must(b *testing.B, err error) {
	if err != nil {
		b.Fatal(err)
	}
}
