package tracing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"golang.org/x/time/rate"

	"github.com/belfry-cron/belfry/internal/worker"
)

// Open is the worker.TracerOpener. It does not connect, so the collector may be down.
func Open(ctx context.Context, version string, log *slog.Logger) (*worker.Tracer, error) {
	if strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true") || os.Getenv("OTEL_TRACES_EXPORTER") == "none" {
		return nil, nil
	}
	options, err := exporterOptions()
	if err != nil {
		return nil, err
	}
	logErrorsTo(log)
	exporter, err := otlptracehttp.New(ctx, options...)
	if err != nil {
		return nil, fmt.Errorf("reading the OTEL_EXPORTER_OTLP_ variables: %w", err)
	}
	service, err := resource.New(ctx,
		resource.WithAttributes(attribute.String("service.name", "belfry"), attribute.String("service.version", version)),
		resource.WithHost(), resource.WithTelemetrySDK(), resource.WithFromEnv())
	if err != nil {
		return nil, fmt.Errorf("reading OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	return newTracer(sdktrace.WithBatcher(exporter), sdktrace.WithResource(service)), nil
}

// otlpSetting returns a variable of the exporter. That for traces overrides that for all signals.
func otlpSetting(name string) string {
	return strings.TrimSpace(cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_TRACES_"+name), os.Getenv("OTEL_EXPORTER_OTLP_"+name)))
}

// exporterOptions refuses the settings with which the SDK would start and deliver nothing.
func exporterOptions() ([]otlptracehttp.Option, error) {
	if otlpSetting("PROTOCOL") == "grpc" {
		return nil, errors.New("OTEL_EXPORTER_OTLP_PROTOCOL is grpc; set it to http/protobuf, and use the collector's port for that, usually 4318")
	}
	endpoint := otlpSetting("ENDPOINT")
	if endpoint == "" { // the specification's default is http://localhost:4318, and the SDK's has TLS
		return []otlptracehttp.Option{otlptracehttp.WithInsecure()}, nil
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || !strings.HasPrefix(u.Scheme, "http") {
		return nil, errors.New("OTEL_EXPORTER_OTLP_ENDPOINT must be a URL such as http://collector:4318")
	}
	return nil, nil
}

// logErrorsTo keeps the SDK from writing to stderr in a format of its own.
func logErrorsTo(log *slog.Logger) {
	warnings := &rate.Sometimes{Interval: time.Minute}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		warnings.Do(func() { log.Warn("cannot export spans. Runs are not affected", "error", err) })
	}))
	otel.SetLogger(logr.FromSlogHandler(log.Handler()))
}
