package client_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"kv/client"
)

// An admin adds a user, and makes a credentials file for that user.
func ExampleClient_AddUser() {
	ctx := context.Background()
	admin, err := client.Dial([]string{"localhost:8080"}, client.WithCredentials("admin.pem"))
	if err != nil {
		log.Fatal(err)
	}
	defer admin.Close()
	if err := admin.AddUser(ctx, "billing", client.Grants{Write: []string{"billing/"}}); err != nil {
		log.Fatal(err)
	}
	token, err := admin.CreateToken(ctx, client.TokenRequest{User: "billing"})
	if err != nil {
		log.Fatal(err)
	}
	credentials, err := client.Login(ctx, admin.Addresses(), token)
	if err != nil {
		log.Fatal(err)
	}
	if err := credentials.Write("billing.pem", time.Now()); err != nil {
		log.Fatal(err)
	}
}

// A short job removes the users who never logged in, and takes the right to write from the others.
func ExampleClient_Users() {
	ctx := context.Background()
	admin, err := client.Dial([]string{"localhost:8080"}, client.WithCredentials("admin.pem"))
	if err != nil {
		log.Fatal(err)
	}
	defer admin.Close()
	if err := admin.Renew(ctx); err != nil {
		log.Print(err)
	}
	users, err := admin.Users(ctx)
	if err != nil {
		log.Fatal(err)
	}
	for _, u := range users {
		if u.Logins == 0 {
			fmt.Println(u.Name, admin.RemoveUser(ctx, u.Name))
		} else if !u.Admin {
			fmt.Println(u.Name, admin.SetGrants(ctx, u.Name, client.Grants{Read: u.Read}))
		}
	}
}
