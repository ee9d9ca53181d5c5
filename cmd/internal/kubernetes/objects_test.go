//go:build kubernetes && linux

package kubernetes

import (
	"net/netip"
	"time"
)

// This file has the fields of Kubernetes' objects that the test reads.

// object is an object that the test sends.
type object = map[string]any

type metadata struct {
	Name, Namespace, UID string
	Labels               map[string]string
	CreationTimestamp    time.Time
	DeletionTimestamp    *time.Time
	OwnerReferences      []struct{ Kind, Name string }
}

type pod struct {
	Metadata metadata
	Spec     struct {
		Containers                    []container
		Volumes                       []volume
		RestartPolicy                 string
		TerminationGracePeriodSeconds int
		SecurityContext               securityContext
	}
	Status struct {
		Phase      string
		PodIP      netip.Addr
		Conditions []struct{ Type, Status, Message string }
	}
}

type securityContext struct {
	RunAsUser, RunAsGroup, FSGroup int
	FSGroupChangePolicy            string
}

// platformID is the user and the group that the test chooses for a Pod that names none, as OpenShift does.
const platformID = 1000650000

// ids returns the user and the groups that the Pod runs as. FSGroup is 0 if it has none.
func (p pod) ids() securityContext {
	ids := p.Spec.SecurityContext
	if ids.RunAsUser == 0 {
		ids.RunAsUser, ids.FSGroup = platformID, platformID
	}
	return ids
}

// fullName is unique among the Pods of all namespaces.
func (p pod) fullName() string { return p.Metadata.Name + "." + p.Metadata.Namespace }

func (p pod) path() string {
	return "/api/v1/namespaces/" + p.Metadata.Namespace + "/pods/" + p.Metadata.Name
}

// readiness returns whether the Pod is ready, and the last answer of its probe.
func (p pod) readiness() (ready bool, answer string) {
	for _, c := range p.Status.Conditions {
		if c.Type == "Ready" {
			return c.Status == "True", c.Message
		}
	}
	return false, ""
}

// withOnly returns the Pod without its other containers. Functions that take a Pod use its first container.
func (p pod) withOnly(c container) pod {
	p.Spec.Containers = []container{c}
	return p
}

type container struct {
	Name  string
	Image string
	Args  []string
	Env   []struct {
		Name, Value string
		ValueFrom   struct{ FieldRef struct{ FieldPath string } }
	}
	Ports []struct {
		Name          string
		ContainerPort uint16
	}
	VolumeMounts []struct {
		Name, MountPath string
		ReadOnly        bool
	}
	LivenessProbe, ReadinessProbe *probe
}

type probe struct {
	HTTPGet                                         struct{ Path, Port string }
	PeriodSeconds, TimeoutSeconds, FailureThreshold int
}

type volume struct {
	Name                  string
	PersistentVolumeClaim *claimVolume
	Secret                *secretVolume
	EmptyDir              *struct{}
}

type claimVolume struct {
	ClaimName string
	ReadOnly  bool
}

type secretVolume struct {
	SecretName  string
	Items       []struct{ Key, Path string }
	DefaultMode uint32
}

type claim struct{ Metadata metadata }

type endpointSlice struct {
	Metadata  metadata
	Endpoints []endpoint
}

type endpoint struct {
	Addresses  []netip.Addr
	Hostname   string
	Conditions struct{ Ready bool }
	TargetRef  struct{ Name string }
}
