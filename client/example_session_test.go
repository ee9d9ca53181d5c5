package client_test

import (
	"fmt"
	"log"
	"time"

	"kv/client"
)

func ExampleClient_NewSession() {
	c, ctx, done := exampleClient()
	defer done()

	session, err := c.NewSession(ctx, 10*time.Second)
	if err != nil {
		log.Fatal(err)
	}
	defer session.Close(ctx)
	lock := client.NewMutex(session, "locks/report")
	fmt.Println(lock.Lock(ctx))
	fmt.Println(client.NewMutex(session, "locks/report").TryLock(ctx))
	// Output:
	// <nil>
	// the lock is already held
}
