// Command config prints what etcd reads from each configuration file that it is given, as one line of JSON: some settings
// of each type, or null if etcd refuses the file.
package main

import (
	"encoding/json"
	"log"
	"os"

	"go.etcd.io/etcd/server/v3/embed"
)

func main() {
	out := json.NewEncoder(os.Stdout)
	for _, path := range os.Args[1:] {
		if err := out.Encode(settings(path)); err != nil {
			log.Fatal(err)
		}
	}
}

func settings(path string) map[string]any {
	config, err := embed.ConfigFromFile(path)
	if err != nil {
		return nil
	}
	return map[string]any{
		"name":                config.Name,
		"initialClusterToken": config.InitialClusterToken,
		"quotaBackendBytes":   config.QuotaBackendBytes,
		"preVote":             config.PreVote,
		"peerCertFile":        config.PeerTLSInfo.CertFile,
		"peerKeyFile":         config.PeerTLSInfo.KeyFile,
		"peerCrlFile":         config.PeerTLSInfo.CRLFile,
		"peerCertAllowedCn":   append([]string{}, config.PeerTLSInfo.AllowedCNs...),
	}
}
