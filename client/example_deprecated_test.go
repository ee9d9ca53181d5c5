//lint:file-ignore SA1019 This file shows what is deprecated.

package client_test

import "fmt"

func ExampleClient_Commit() {
	c, ctx, done := exampleClient()
	defer done()

	before, _ := c.Commit(ctx, "")
	after, err := c.Commit(ctx, before.Member)
	fmt.Println(after.AppliedIndex > before.AppliedIndex, err)
	// Output: true <nil>
}
