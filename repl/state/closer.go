package state

// Closer is something that runs until it is closed, such as a load.
type Closer interface{ Close() }
