package playground

// Hash returns the hash of a node's state and its applied index. Two nodes with the same index and different
// hashes have diverged. The hash is "" if the node does not run.
func (c *Cluster) Hash(name string) (hash string, applied uint64) {
	n := c.Node(name)
	if n == nil || n.Err() != nil {
		return "", 0
	}
	return n.Hash()
}

// LastIndex returns the index of the last entry in the log of a node, 0 if the node does not run.
func (c *Cluster) LastIndex(name string) uint64 {
	n := c.Node(name)
	if n == nil {
		return 0
	}
	return n.Stats().Status.GetLastLogIndex()
}
