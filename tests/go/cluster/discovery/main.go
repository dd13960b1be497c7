// Go etcd, which asks the name server in $NAME_SERVER, if that is set, instead of those of the system. "endpoints DOMAIN
// SUFFIX" prints the endpoints that its clients find in DNS.
package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/srv"
	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() {
	if server := os.Getenv("NAME_SERVER"); server != "" {
		net.DefaultResolver = &net.Resolver{
			PreferGo: true,
			Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, server)
			},
		}
	}
	if len(os.Args) == 4 && os.Args[1] == "endpoints" {
		found, err := srv.GetClient("etcd-client", os.Args[2], os.Args[3])
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(strings.Join(found.Endpoints, "\n"))
		return
	}
	etcdmain.Main(os.Args)
}
