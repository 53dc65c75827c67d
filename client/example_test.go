package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/belfry-cron/belfry/client"
)

func Example() { //nolint:testableexamples // it needs a server; examples/orders is tested with one
	ctx, belfry := context.Background(), &client.Client{URL: os.Getenv("BELFRY_SERVER"), Token: os.Getenv("BELFRY_TOKEN")}
	if err := belfry.SetTimer(ctx, "expire", "order-17", time.Now().Add(30*time.Minute), nil); err != nil {
		log.Fatal(err)
	}
	// The order is paid.
	if err := belfry.CancelTimer(ctx, "expire", "order-17"); errors.Is(err, client.ErrTooLate) {
		fmt.Println("the order has expired")
	}
}

func ExampleTimerRequest_Record() {
	at := time.Date(2027, 3, 1, 8, 30, 0, 0, time.UTC)
	value, err := client.Set("order-17", at, map[string]string{"reason": "late"}).Record("expire")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(string(value))
	// Output: {"job":"expire","type":"set","key":"order-17","at":"2027-03-01T08:30:00Z","params":{"reason":"late"}}
}
