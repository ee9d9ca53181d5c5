package startadvice

// ListensOnLoopback reports whether the node's host, which its directory may remember, is on loopback.
func (a *Advisor) ListensOnLoopback() bool { return a.lookUp(a.host).IsLoopback() }
