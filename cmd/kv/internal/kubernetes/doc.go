// Package kubernetes has only a test, which installs the chart in examples/operate and operates its cluster under load.
// `make kubernetes` runs it, as root on Linux.
//
// helm, kube-apiserver and kube-controller-manager are real. The test stands in for the scheduler, the kubelet, the image,
// the volumes and cluster DNS.
package kubernetes
