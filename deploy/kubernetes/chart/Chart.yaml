apiVersion: v2
name: kaiku
description: Seeds and a keeper group for a Kaiku event bus
type: application
version: 2.0.0-SNAPSHOT
appVersion: 2.0.0-SNAPSHOT
kubeVersion: ">=1.25.0-0"
