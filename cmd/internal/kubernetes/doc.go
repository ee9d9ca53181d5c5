// Package kubernetes has only a test, which installs the chart in examples/operate and operates its cluster under load.
// `make kubernetes` runs it, as root on Linux.
//
// The test runs the commands of docs/operate/kubernetes.md as they are written. helm, kubectl, kube-apiserver and
// kube-controller-manager are real. The test stands in for the scheduler, the kubelet, Docker, the volumes and cluster
// DNS, and for `kubectl exec` and `kubectl port-forward`.
package kubernetes
