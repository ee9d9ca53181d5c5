//go:build kubernetes && linux

package kubernetes

// oldChartSteps upgrades an installation of chart 0.1.0 with kv 0.4.0. Its values have a null, as the manual has it for
// OpenShift, and lack all that the chart has gained since.
func oldChartSteps(s *scenario) []step {
	return []step{
		{"install chart 0.1.0", s.installOldChart},
		{"upgrade the chart and kv", s.upgradeChart},
		{"kubectl scales to 0 and back", s.scaleToZeroAndBack},
		{"go back to kv 0.4.0, and set the new values", s.downgradeImage},
	}
}

func (s *scenario) installOldChart() {
	s.follow("Install", 1)
	const values = "secret=kv,init=true,podSecurityContext=null,image=" + oldImage
	const hold = "extraArgs={-max-cluster-version=3}" // so that the members can go back
	s.sh(`helm install kv "$0" --wait --set "$1" --set "$2"`, *oldChart, values, hold)
	s.members = s.awaitMembers(3)
	s.connect()
}

func (s *scenario) upgradeChart() {
	s.keepsClaims(func() {
		s.contains(s.follow("Upgrade from chart 0.1.0", 1), "WARNING: a rollback")
		s.members = s.awaitMembers(3, s.members...)
	})
	s.fails("release has no 1 version", "helm rollback kv 1")
}

func (s *scenario) downgradeImage() {
	s.sh("kubectl create priorityclass high --value 1000")
	s.apply("image=" + oldImage + ",podLabels.team=shop,podAnnotations.port=8180,priorityClassName=high")
	s.members = s.awaitMembers(3, s.members...)
	const fields = "{.metadata.labels.team} {.metadata.annotations.port} {.spec.priority}"
	s.contains(s.sh(`kubectl get pod kv-0 -o "jsonpath=$0"`, fields), "shop 8180 1000")
}
