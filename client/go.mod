module github.com/belfry-cron/belfry/client

go 1.27.0
