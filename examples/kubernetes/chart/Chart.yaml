apiVersion: v2
name: tidelock
description: A secured Tidelock cluster with scheduled backups
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.27.0-0"
