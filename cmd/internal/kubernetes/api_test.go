//go:build kubernetes && linux

package kubernetes

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
)

const (
	apiServer = "https://127.0.0.1:6443"
	// apiCertificate is made by the API server.
	apiCertificate = scratch + "/apiserver.crt"
	// controllers leaves out those that would miss the heartbeats of a kubelet, or a provisioner of volumes.
	controllers = "statefulset,job,cronjob,endpointslice,disruption,garbagecollector,pvc-protection,serviceaccount"
)

const kubeconfig = `
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: test, user: {token: %q}}]
contexts: [{name: test, context: {cluster: test, user: test, namespace: %q}}]
current-context: test
`

// api is a client of the API server.
type api struct {
	client *http.Client
	token  string
}

// startControlPlane starts an API server, which keeps its data in a kv of its own, and a controller manager.
func startControlPlane(t *testing.T) *api {
	serve := func(log, program string, args ...string) {
		cmd := exec.CommandContext(t.Context(), program, args...)
		must(t, start(cmd, log))
		t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
	}
	a := &api{token: rand.Text()}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	block := &pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}
	keyFile := write(t, "accounts.key", string(pem.EncodeToMemory(block)))

	serve("store", *program, "node", "-bootstrap", "-kv-port=2379", "-raft-port=2380", "-data-dir="+scratch+"/store")
	serve("apiserver", "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir="+scratch,
		"--bind-address=127.0.0.1", "--advertise-address="+gateway.String(), "--service-cluster-ip-range=10.96.0.0/16",
		"--kubelet-preferred-address-types=InternalIP",
		"--token-auth-file="+write(t, "tokens", a.token+",admin,admin,system:masters\n"),
		"--service-account-issuer="+apiServer, "--service-account-key-file="+keyFile, "--service-account-signing-key-file="+keyFile)
	await(t, func() error {
		certificate, err := os.ReadFile(apiCertificate)
		if err != nil {
			return err
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(certificate)
		transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
		a.client = &http.Client{Timeout: timeout, Transport: transport}
		return a.call("GET", "/readyz", nil, nil)
	})
	serve("controllers", "kube-controller-manager", "--kubeconfig="+a.kubeconfig(t, "kube-system"),
		"--controllers="+controllers, "--leader-elect=false", "--secure-port=0")
	return a
}

// kubeconfig returns a file for $KUBECONFIG, with a default namespace.
func (a *api) kubeconfig(t *testing.T, namespace string) string {
	file := write(t, namespace+".kubeconfig", fmt.Sprintf(kubeconfig, apiServer, apiCertificate, a.token, namespace))
	must(t, os.Chmod(file, 0o600))
	return file
}

// refusal is an answer of the API server other than success.
type refusal struct {
	code int
	text string
}

func (r refusal) Error() string { return r.text }

// call sends in as JSON, and decodes the answer into out. Both may be nil.
func (a *api) call(method, path string, in object, out any) error {
	var body []byte
	if in != nil {
		body, _ = json.Marshal(in) // it has only maps, slices, strings and numbers
	}
	request, err := http.NewRequest(method, apiServer+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+a.token)
	request.Header.Set("Content-Type", "application/json")
	if method == "PATCH" {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := a.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode >= 300 {
		return refusal{response.StatusCode, fmt.Sprintf("%s %s: %s", method, path, strings.TrimSpace(string(answer)))}
	}
	if err != nil || out == nil {
		return err
	}
	return json.Unmarshal(answer, out)
}

// list returns the objects at a path.
func list[T any](a *api, path string) ([]T, error) {
	var all struct{ Items []T }
	err := a.call("GET", path, nil, &all)
	return all.Items, err
}
