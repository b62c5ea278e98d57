apiVersion: v2
name: kaiku
description: Seeds and a keeper group for a Kaiku event bus
type: application
version: 1.2.0
appVersion: 1.2.0
kubeVersion: ">=1.25.0-0"
