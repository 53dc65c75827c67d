module github.com/belfry-cron/belfry/test/bench/dedupe

go 1.27.0

require github.com/google/btree v1.1.3
