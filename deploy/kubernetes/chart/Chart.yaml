apiVersion: v2
name: kaiku
description: Seeds and a keeper group for a Kaiku event bus
type: application
version: 1.2.0-SNAPSHOT
appVersion: 1.2.0-SNAPSHOT
kubeVersion: ">=1.25.0-0"
