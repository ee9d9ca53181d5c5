# This directory is the chart, because Helm reads no file outside a chart, and the chart needs alerts.yml.
apiVersion: v2
name: kv
description: A secured cluster of kv, a replicated key-value store
version: 0.3.3
appVersion: "0.14.0"
kubeVersion: ">=1.27.0-0" # for the retention policy of claims
