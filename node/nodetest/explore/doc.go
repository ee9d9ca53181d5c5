// Package explore has only tests. They interrupt the procedures of a cluster at their steps, with real nodes in virtual
// time, and check what must hold whatever the fault was. DESIGN.md says how to run them, and how to add to them.
package explore
