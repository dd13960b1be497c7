apiVersion: v2
name: quorate
description: A cluster of Quorate, a key-value store that is compatible with etcd
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.25.0-0"
keywords: [etcd, key-value, raft]
