//go:build kubernetes && linux

package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// imageVariables returns the environment that the Dockerfile sets.
var imageVariables = sync.OnceValue(func() []string {
	dockerfile, _ := os.ReadFile(chart + "/Dockerfile") // without them, no member starts
	return strings.Fields(strings.TrimPrefix(regexp.MustCompile(`(?m)^ENV .*`).FindString(string(dockerfile)), "ENV"))
})

func rootOf(p pod) string { return filepath.Join(scratch, "pods", p.Metadata.UID) }

// makeRoot makes the file system of a Pod's container: kv, resolv.conf and the volumes. Its user can write only to those.
func (k *kubelet) makeRoot(p pod) error {
	root := rootOf(p)
	err := cmp.Or(
		os.MkdirAll(root+"/bin", 0o755),
		os.MkdirAll(root+"/etc", 0o755),
		os.WriteFile(root+"/etc/resolv.conf", []byte(resolvConf(gateway.String(), p.Metadata.Namespace)), 0o644),
		os.WriteFile(root+"/bin/kv", nil, 0o755),
		bind(*program, root+"/bin/kv", true),
	)
	if err != nil {
		return err
	}
	for _, m := range p.Spec.Containers[0].VolumeMounts {
		v := p.Spec.Volumes[slices.IndexFunc(p.Spec.Volumes, func(v volume) bool { return v.Name == m.Name })]
		dir, err := k.provide(p, v)
		if err != nil {
			return err
		}
		if err := cmp.Or(os.MkdirAll(root+m.MountPath, 0o755), bind(dir, root+m.MountPath, m.ReadOnly)); err != nil {
			return err
		}
	}
	return nil
}

func bind(from, to string, readOnly bool) error {
	if err := syscall.Mount(from, to, "", syscall.MS_BIND, ""); err != nil || !readOnly {
		return err
	}
	return syscall.Mount("", to, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, "")
}

// provide returns the directory of a volume. It belongs to root and to the Pod's fsGroup. A new claim gets a new one.
func (k *kubelet) provide(p pod, v volume) (dir string, _ error) {
	group := p.Spec.SecurityContext.FSGroup
	if v.Secret != nil {
		dir = rootOf(p) + "-" + v.Name
		return dir, k.writeSecret(dir, p.Metadata.Namespace, v.Secret, group)
	}
	c, err := k.claim(p, v)
	if err != nil {
		return "", err
	}
	dir = filepath.Join(scratch, "volumes", c.Metadata.UID)
	return dir, cmp.Or(os.MkdirAll(dir+"/lost+found", 0o755), os.Chown(dir, 0, group), os.Chmod(dir, 0o775|fs.ModeSetgid))
}

func (k *kubelet) writeSecret(dir, namespace string, v *secretVolume, group int) error {
	var secret struct{ Data map[string][]byte }
	err := cmp.Or(k.api.call("GET", "/api/v1/namespaces/"+namespace+"/secrets/"+v.SecretName, nil, &secret), os.Mkdir(dir, 0o755))
	for _, item := range v.Items {
		file := filepath.Join(dir, item.Path)
		err = cmp.Or(err, os.WriteFile(file, secret.Data[item.Key], fs.FileMode(v.DefaultMode)), os.Chown(file, 0, group))
	}
	return err
}

// inContainer returns a command for kv with the network, the files, the user and the environment of a Pod.
func inContainer(ctx context.Context, p pod, args ...string) *exec.Cmd {
	env, references := slices.Clone(imageVariables()), []string{}
	for _, e := range p.Spec.Containers[0].Env {
		if e.ValueFrom.FieldRef.FieldPath == "metadata.name" {
			e.Value = p.Metadata.Name
		}
		env, references = append(env, e.Name+"="+e.Value), append(references, "$("+e.Name+")", e.Value)
	}
	ids := p.Spec.SecurityContext
	user, groups := fmt.Sprintf("--userspec=%d:%d", ids.RunAsUser, ids.RunAsGroup), fmt.Sprint("--groups=", ids.FSGroup)
	cmd := inNetwork(ctx, p, "chroot", user, groups, rootOf(p), "/bin/kv")
	for _, arg := range args {
		cmd.Args = append(cmd.Args, strings.NewReplacer(references...).Replace(arg))
	}
	cmd.Env = append(env, "HOME=/", "PATH="+os.Getenv("PATH"))
	return cmd
}

// inNetwork returns a command that has only the network of a Pod. Like a program behind `kubectl port-forward`, it
// reaches the Pod at localhost, and cannot resolve the names of other Pods.
func inNetwork(ctx context.Context, p pod, line ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "ip", append([]string{"netns", "exec", p.Status.PodIP.String()}, line...)...)
	cmd.Env = []string{"HOME=" + scratch, "PATH=" + os.Getenv("PATH")}
	return cmd
}
