package tuning

import (
	"testing"
	"testing/fstest"
)

const (
	mountV2 = "35 24 0:30 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate\n"
	mountV1 = "37 36 0:33 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n40 36 0:36 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n"
)

// cgroupFiles returns a file system with the process's cgroups, its mounts, and files below /sys/fs/cgroup.
func cgroupFiles(groups, mounts string, files map[string]string) fstest.MapFS {
	root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(groups)}, "proc/self/mountinfo": {Data: []byte(mounts)}}
	for name, text := range files {
		root["sys/fs/cgroup/"+name] = &fstest.MapFile{Data: []byte(text + "\n")}
	}
	return root
}

func TestCgroupLimit(t *testing.T) {
	t.Parallel()
	const none = "9223372036854771712"
	for name, c := range map[string]struct {
		groups, mounts string
		files          map[string]string
		want           uint64
	}{
		"no cgroups":      {"", "", nil, 0},
		"v2, container":   {"0::/\n", mountV2, map[string]string{"memory.max": "400", "memory.high": "max"}, 400},
		"v2, no limit":    {"0::/a\n", mountV2, map[string]string{"a/memory.max": "max", "b/memory.max": "1"}, 0},
		"v2, MemoryHigh=": {"0::/a/kv.service\n", mountV2, map[string]string{"a/kv.service/memory.max": "400", "a/kv.service/memory.high": "300"}, 300},
		"v2, nested":      {"0::/a/b/c\n", mountV2, map[string]string{"a/memory.max": "300", "a/b/memory.max": "max", "a/b/c/memory.max": "400"}, 300},
		"v1, no limit":    {"4:memory:/\n", mountV1, map[string]string{"memory/memory.limit_in_bytes": none}, 0},
		"v1, nested, beside v2": {"4:memory:/a/b:c\n1:cpu:/x\n0::/\n", mountV1 + mountV2,
			map[string]string{"memory/a/memory.limit_in_bytes": "300", "memory/a/b:c/memory.limit_in_bytes": none, "memory/x/memory.limit_in_bytes": "1"}, 300},
		"v1, container": {"4:cpu,memory:/docker/a b\n", `40 36 0:36 /docker/a\040b /sys/fs/cgroup/memory ro - cgroup cgroup rw,cpu,memory`,
			map[string]string{"memory/memory.limit_in_bytes": "400"}, 400},
		"mount of another group": {"0::/docker/ab\n", "35 24 0:30 /docker/a /sys/fs/cgroup rw - cgroup2 cgroup2 rw", map[string]string{"memory.max": "1"}, 0},
	} {
		if got := cgroupLimit(cgroupFiles(c.groups, c.mounts, c.files)); got.Bytes != c.want {
			t.Errorf("%s: %+v, want %d", name, got, c.want)
		}
	}
}

func FuzzCgroupLimit(f *testing.F) {
	f.Add("0::/a\n", mountV2)
	f.Add("4:memory:/../a\n", mountV1)
	f.Fuzz(func(t *testing.T, groups, mounts string) {
		if got := cgroupLimit(cgroupFiles(groups, mounts, map[string]string{"a/memory.max": "400"})); got.Bytes != 0 && got.Bytes != 400 {
			t.Errorf("no file has the limit %+v", got)
		}
	})
}

func TestA32BitProcessCannotUseALargeMachine(t *testing.T) {
	machine := MemoryLimit{16 << 30, "the machine"}
	if got := machine.lower(addressLimit(32)); got.Bytes != 2<<30 {
		t.Errorf("with 32 bits: %v", got)
	}
	if got := machine.lower(addressLimit(64)); got != machine {
		t.Errorf("with 64 bits: %v", got)
	}
}
