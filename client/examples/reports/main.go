// Command reports sends each customer a daily report, at an hour of the customer's choice.
// The manual's page "A job for each customer" says how to set Belfry up for it.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/client"
)

type shop struct {
	belfry *client.Client
	url    string
}

func jobName(customer string) string { return "shop/reports/" + customer }

func (s *shop) subscribe(r *http.Request, customer string) error {
	hour, err := strconv.Atoi(r.FormValue("hour"))
	if err != nil {
		return &client.Error{Status: http.StatusUnprocessableEntity, Detail: "the hour is not a number"}
	}
	ctx, zone := r.Context(), r.FormValue("zone")
	return s.belfry.PutJob(ctx, client.Job{
		Name:     jobName(customer),
		Cluster:  "shop",
		Schedule: fmt.Sprintf("H %d * * *", hour),
		Timezone: zone,
		Jitter:   time.Minute,
		Retries:  3,
		HTTP:     &client.Call{URL: s.url + "/reports", Body: customer, Sign: "shop"},
	})
}

func (s *shop) pause(r *http.Request, customer string) error {
	return s.belfry.PauseJob(r.Context(), jobName(customer), "asked for by the customer")
}

func (s *shop) resume(r *http.Request, customer string) error {
	return s.belfry.ResumeJob(r.Context(), jobName(customer))
}

func (s *shop) unsubscribe(r *http.Request, customer string) error {
	return s.belfry.DeleteJob(r.Context(), jobName(customer))
}

// forCustomer returns a handler that makes a change. A real shop would check who asks for it.
func forCustomer(change func(r *http.Request, customer string) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		err := change(r, r.PathValue("id"))
		var refusal *client.Error
		switch {
		case errors.As(err, &refusal):
			http.Error(w, err.Error(), refusal.Status)
		case err != nil:
			http.Error(w, err.Error(), http.StatusBadGateway)
		default:
			_, _ = io.WriteString(w, "done\n") // the customer may have gone
		}
	}
}

// sendReport takes the customer from the body, because the signature does not cover the URL.
func sendReport(w http.ResponseWriter, r *http.Request) {
	customer, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	_, _ = fmt.Fprintf(w, "sent the report of customer %q\n", customer) // this becomes the run's output
}

func main() {
	s := &shop{belfry: &client.Client{Token: os.Getenv("SHOP_TOKEN")}}
	listen := flag.String("listen", "127.0.0.1:8080", "address of the shop")
	flag.StringVar(&s.url, "url", "http://127.0.0.1:8080", "URL at which workers reach the shop")
	flag.StringVar(&s.belfry.URL, "belfry", "", "URL of Belfry's server")
	flag.Parse()
	reports, err := client.Verify(os.Getenv("BELFRY_SECRET_SHOP"), http.HandlerFunc(sendReport))
	if err != nil {
		log.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle("PUT /customers/{id}", forCustomer(s.subscribe))
	mux.Handle("POST /customers/{id}/pause", forCustomer(s.pause))
	mux.Handle("POST /customers/{id}/resume", forCustomer(s.resume))
	mux.Handle("DELETE /customers/{id}", forCustomer(s.unsubscribe))
	mux.Handle("POST /reports", reports)
	log.Fatal((&http.Server{Addr: *listen, Handler: mux, ReadHeaderTimeout: time.Minute}).ListenAndServe())
}
