// Command orders is a shop whose orders expire unless they are paid in time. The README of the module says how to run it.
package main

import (
	"context"
	"encoding/json/v2"
	"errors"
	"flag"
	"log"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/client"
)

// shop keeps its orders in memory, where a real one has a database.
type shop struct {
	belfry    *client.Client
	payWithin time.Duration
	orders    sync.Map // open, paid or expired, by ID
}

func (s *shop) place(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("id")
	if _, exists := s.orders.LoadOrStore(id, "open"); !exists {
		err := s.belfry.SetTimer(r.Context(), "expire", id, time.Now().Add(s.payWithin), nil)
		if err != nil && !errors.Is(err, client.ErrUnconfirmed) {
			s.orders.Delete(id)
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
	}
	s.show(w, r)
}

func (s *shop) pay(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("id")
	switch err := s.belfry.CancelTimer(r.Context(), "expire", id); {
	case errors.Is(err, client.ErrTooLate), errors.Is(err, client.ErrNotFound):
		http.Error(w, "the order has expired, or does not exist", http.StatusConflict)
	case err != nil && !errors.Is(err, client.ErrUnconfirmed):
		http.Error(w, err.Error(), http.StatusBadGateway)
	default:
		s.orders.CompareAndSwap(id, "open", "paid")
		s.show(w, r)
	}
}

// expire is safe to repeat, as a call must be.
func (s *shop) expire(_ context.Context, f client.Firing) error {
	s.orders.CompareAndSwap(f.Key, "open", "expired")
	return nil
}

func (s *shop) show(w http.ResponseWriter, r *http.Request) {
	if state, ok := s.orders.Load(r.PathValue("id")); !ok {
		http.NotFound(w, r)
	} else if err := json.MarshalWrite(w, state); err != nil {
		log.Print(err)
	}
}

func main() {
	s := &shop{belfry: &client.Client{Token: os.Getenv("SHOP_TOKEN")}}
	listen := flag.String("listen", "127.0.0.1:8080", "address of the shop")
	flag.StringVar(&s.belfry.URL, "belfry", "", "URL of Belfry's server")
	flag.DurationVar(&s.payWithin, "pay-within", 30*time.Second, "time after which an unpaid order expires")
	flag.Parse()
	expired, err := client.TimerHandler(os.Getenv("BELFRY_SECRET_SHOP"), s.expire)
	if err != nil {
		log.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /orders/{id}", s.place)
	mux.HandleFunc("GET /orders/{id}", s.show)
	mux.HandleFunc("POST /orders/{id}/pay", s.pay)
	mux.Handle("POST /expired", expired)
	log.Fatal((&http.Server{Addr: *listen, Handler: mux, ReadHeaderTimeout: time.Minute}).ListenAndServe())
}
