package storage

// ReplaceMember is advice for a member whose data is damaged or missing.
//
// Deprecated: the directory may have the last copy of some writes, so it should be moved and not emptied. The errors of
// node.Open say what to do.
const ReplaceMember = "if other members have the data, remove this one from the cluster, " +
	"empty its data directory and join again"
