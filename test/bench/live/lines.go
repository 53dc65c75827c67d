package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
)

// watch records the age of each new line in the log. It ignores lines that were
// written before the page was open.
const watch = `(() => {
	const since = Date.now() + 1000;
	window.ages = new Map();
	new MutationObserver(() => {
		for (const line of [...document.querySelectorAll("#log > div")].slice(-200)) {
			const wrote = Number(line.textContent);
			if (wrote > since && !window.ages.has(wrote)) window.ages.set(wrote, Date.now() - wrote);
		}
	}).observe(document.querySelector("#log"), { childList: true });
})()`

// leastLines is the number of lines that are necessary for a result.
const leastLines = 200

// measureLines prints the age of lines when a browser shows them.
func measureLines(ctx context.Context, b *belfry) error {
	path, err := exec.LookPath("chromium")
	if err != nil {
		return fmt.Errorf("looking for a browser: %w", err)
	}
	said, err := b.Run(ctx, "run", "talk")
	if err != nil {
		return err
	}
	run := regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}`).FindString(said)
	if run == "" {
		return fmt.Errorf("no run was asked for: %s", said)
	}
	allocator, end := chromedp.NewExecAllocator(ctx, append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.DisableGPU)...)
	defer end()
	tab, closeTab := chromedp.NewContext(allocator, chromedp.WithErrorf(func(string, ...any) {}))
	defer closeTab()
	tab, cancel := context.WithTimeout(tab, 5*time.Minute)
	defer cancel()
	way, err := b.watchWay(ctx, run)
	if err != nil {
		return err
	}
	headers := network.Headers{"Authorization": "Bearer " + b.token}
	_, err = chromedp.Call(tab, network.SetExtraHTTPHeaders, network.SetExtraHTTPHeadersParams{Headers: headers})
	if err != nil {
		return fmt.Errorf("starting the browser: %w", err)
	}
	err = chromedp.Do(tab, chromedp.Navigate(b.url+"/runs/"+run), chromedp.WaitVisible(chromedp.CSS("#log")),
		chromedp.Evaluate[chromedp.Void](watch), chromedp.WaitReady(chromedp.CSS("#log[data-ended]")))
	if err != nil {
		return fmt.Errorf("following the log: %w", err)
	}
	ages, err := chromedp.Run(tab, chromedp.Evaluate[[]float64](`[...window.ages.values()]`))
	if err != nil {
		return fmt.Errorf("looking at the log: %w", err)
	}
	if len(ages) < leastLines {
		return errors.New("the browser showed too few lines")
	}
	way.print()
	fmt.Printf("shown by the browser:     %s (goal p95 300 ms)\n", quantiles(ages))
	return nil
}

// quantiles describes ages in milliseconds.
func quantiles(ages []float64) string {
	if len(ages) == 0 {
		return "no lines"
	}
	slices.Sort(ages)
	at := func(q float64) float64 { return ages[int(q*float64(len(ages)-1))] }
	return fmt.Sprintf("p5 %4.0f ms, p50 %4.0f ms, p95 %4.0f ms, p99 %4.0f ms, of %d lines", at(0.05), at(0.5), at(0.95), at(0.99), len(ages))
}
