package client_test

import (
	"context"
	"fmt"
	"log"
	"time"
)

func ExampleClient_Resolve() {
	c, ctx, done := exampleClient()
	defer done()
	m, err := c.Members(ctx)
	if err != nil {
		log.Fatal(err)
	}
	c.Resolve(ctx) // so that a slow name server does not make a member look dead
	for _, name := range m.Names() {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		_, err := c.Status(ctx, name)
		cancel()
		fmt.Println(name, "answers:", err == nil)
	}
}
