//go:build kubernetes && linux

package kubernetes

import (
	"cmp"
	"context"
	"errors"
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
	dockerfile, _ := os.ReadFile(registry + "/Dockerfile") // without them, no member starts
	return strings.Fields(strings.TrimPrefix(regexp.MustCompile(`(?m)^ENV .*`).FindString(string(dockerfile)), "ENV"))
})

// registry has a link to kv for each image that exists, and one to the Dockerfile of them all.
const registry = scratch + "/registry"

func imageFile(image string) string { return filepath.Join(registry, filepath.Base(image)) }

// shellImage is the manual's image with a shell. The programs of this machine stand in for its programs.
const shellImage = "busybox:stable"

func rootOf(p pod) string {
	return filepath.Join(scratch, "pods", p.Metadata.UID+"-"+p.Spec.Containers[0].Name)
}

// makeRoot makes the file system of a Pod's container: the programs, the resolver's files and the volumes. Its user can
// write only to the volumes.
func (k *kubelet) makeRoot(p pod) error {
	root := rootOf(p)
	err := cmp.Or(
		os.MkdirAll(root+"/bin", 0o755),
		os.MkdirAll(root+"/.config", 0o755),
		bind(root+"/.config", root+"/.config", true), // a login fails as on a read-only root
		os.MkdirAll(root+"/etc", 0o755),
		os.WriteFile(root+"/etc/resolv.conf", []byte(resolvConf(gateway.String(), p.Metadata.Namespace)), 0o644),
		os.WriteFile(root+"/etc/hosts", []byte("127.0.0.1 localhost\n::1 localhost\n"), 0o644),
		addPrograms(root, p.Spec.Containers[0].Image),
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

func addPrograms(root, image string) error {
	if image != shellImage {
		return cmp.Or(os.WriteFile(root+"/bin/kv", nil, 0o755), bind(imageFile(image), root+"/bin/kv", true))
	}
	for _, dir := range []string{"/bin", "/lib", "/lib64", "/usr"} {
		if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := cmp.Or(os.MkdirAll(root+dir, 0o755), bind(dir, root+dir, true)); err != nil {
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

// provide returns the directory of a volume.
func (k *kubelet) provide(p pod, v volume) (dir string, _ error) {
	if v.Secret != nil {
		dir = rootOf(p) + "-" + v.Name
		return dir, k.writeSecret(dir, p.Metadata.Namespace, v.Secret, p.ids().FSGroup)
	}
	if v.EmptyDir != nil {
		dir = rootOf(p) + "-" + v.Name
		return dir, cmp.Or(os.MkdirAll(dir, 0o777), os.Chmod(dir, 0o777))
	}
	c, err := k.claim(p, v)
	if err != nil {
		return "", err
	}
	dir = volumeOf(c)
	if err := os.MkdirAll(dir+"/lost+found", 0o755); err != nil || v.PersistentVolumeClaim.ReadOnly {
		return dir, err
	}
	return dir, applyFSGroup(dir, p.ids())
}

// volumeOf returns the directory of a claim. A new claim gets a new one.
func volumeOf(c claim) string { return filepath.Join(scratch, "volumes", c.Metadata.UID) }

// applyFSGroup lets the Pod's fsGroup read and write all files of a volume, under the conditions that a kubelet has.
func applyFSGroup(dir string, ids securityContext) error {
	root, err := os.Stat(dir)
	if err != nil || ids.FSGroup == 0 {
		return err
	}
	if ids.FSGroupChangePolicy == "OnRootMismatch" && int(root.Sys().(*syscall.Stat_t).Gid) == ids.FSGroup {
		return nil
	}
	return filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			mode := info.Mode() | 0o660
			if info.IsDir() {
				mode |= 0o110 | fs.ModeSetgid
			}
			err = cmp.Or(os.Chown(path, -1, ids.FSGroup), os.Chmod(path, mode))
		}
		if errors.Is(err, fs.ErrNotExist) { // another job has deleted the file
			return nil
		}
		return err
	})
}

func (k *kubelet) writeSecret(dir, namespace string, v *secretVolume, group int) error {
	var secret struct{ Data map[string][]byte }
	path := "/api/v1/namespaces/" + namespace + "/secrets/" + v.SecretName
	err := cmp.Or(k.api.call("GET", path, nil, &secret), os.Mkdir(dir, 0o755))
	for _, item := range v.Items {
		file := filepath.Join(dir, item.Path)
		mode := fs.FileMode(v.DefaultMode)
		err = cmp.Or(err, os.WriteFile(file, secret.Data[item.Key], mode), os.Chown(file, 0, group))
	}
	return err
}

// inContainer returns a command for kv with the network, the files, the user and the environment of a Pod.
func inContainer(ctx context.Context, p pod, args ...string) *exec.Cmd {
	return programInContainer(ctx, p, "kv", args...)
}

// programInContainer is inContainer for any program of the image.
func programInContainer(ctx context.Context, p pod, program string, args ...string) *exec.Cmd {
	env, references := slices.Clone(imageVariables()), []string{}
	for _, e := range p.Spec.Containers[0].Env {
		e.Value = strings.NewReplacer(references...).Replace(e.Value)
		if e.ValueFrom.FieldRef.FieldPath == "metadata.name" {
			e.Value = p.Metadata.Name
		}
		env, references = append(env, e.Name+"="+e.Value), append(references, "$("+e.Name+")", e.Value)
	}
	ids := p.ids()
	user, groups := fmt.Sprintf("--userspec=%d:%d", ids.RunAsUser, ids.RunAsGroup), fmt.Sprint("--groups=", ids.FSGroup)
	cmd := exec.CommandContext(ctx, "ip", "netns", "exec", p.Status.PodIP.String(),
		"chroot", user, groups, rootOf(p), "/bin/"+program)
	for _, arg := range args {
		cmd.Args = append(cmd.Args, strings.NewReplacer(references...).Replace(arg))
	}
	cmd.Env = append(env, "HOME=/", "PATH="+os.Getenv("PATH"))
	return cmd
}
