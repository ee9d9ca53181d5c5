//go:build kubernetes && linux

package kubernetes

// oldChartSteps upgrades an installation of the last release. Its values have a null, as the manual has it for
// OpenShift, and lack all that the chart has gained since.
func oldChartSteps(s *scenario) []step {
	return []step{
		{"install the last release", s.installOldChart},
		{"upgrade the chart and kv", s.upgradeChart},
		{"kubectl scales to 0 and back", s.scaleToZeroAndBack},
		{"go back to the old kv, and set the new values", s.downgradeImage},
	}
}

func (s *scenario) installOldChart() {
	s.follow("Install", 1)
	const values = "secret=kv,init=true,podSecurityContext=null,image=" + oldImage
	s.sh(`helm install kv "$0" --wait --wait-for-jobs --set "$1"`, *oldChart, values)
	s.sh(`helm upgrade kv "$0" --reuse-values --set init=false`, *oldChart)
	s.members = s.awaitMembers(3)
	s.connect()
}

func (s *scenario) upgradeChart() { s.keepsClaims(s.update) }

func (s *scenario) downgradeImage() {
	s.sh("kubectl create priorityclass high --value 1000")
	s.apply("image=" + oldImage + ",podLabels.team=shop,podAnnotations.port=8180,priorityClassName=high")
	s.members = s.awaitMembers(3, s.members...)
	const fields = "{.metadata.labels.team} {.metadata.annotations.port} {.spec.priority}"
	s.contains(s.sh(`kubectl get pod kv-0 -o "jsonpath=$0"`, fields), "shop 8180 1000")
}
