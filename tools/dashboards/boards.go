package main

// boards returns the six dashboards.
func boards() []board {
	return []board{overview(), members(), jobs(), kafka(), hosts(), alerting()}
}

func overview() board {
	return board{"belfry-overview", "Belfry: overview and SLOs", []panel{
		{title: "Late starts, 1 h", unit: "percentunit", now: true, colours: redFrom(0.001), query: `max(belfry:late_starts:ratio1h{cluster=~"$cluster"})`, says: "Share of runs that started more than a second late. The target is at most 0.1 %."},
		{title: "Oldest run that waits", unit: "s", now: true, colours: redFrom(30), query: `max(belfry_scheduler_overdue_seconds{cluster=~"$cluster"})`, says: "Age of the oldest run that should have started."},
		{title: "Missed, 1 h", unit: "short", now: true, colours: redFrom(some), query: `sum(increase(belfry_scheduler_skipped_total{reason="missed"}[1h]))`, says: "Due times that passed before a scheduler could decide about them."},
		{title: "Lost, 1 h", unit: "short", now: true, colours: redFrom(some), query: `sum(increase(belfry_scheduler_lost_total[1h]))`, says: "Runs whose worker died."},
		{title: "Shards owned", unit: "percentunit", now: true, colours: atLeastOne(), query: `sum(belfry_scheduler_shards) / max(belfry_scheduler_shards_expected) or vector(0)`, says: "1 when each shard has an owner."},
		{title: "Live workers", unit: "short", now: true, colours: atLeastOne(), query: `sum(max by (cluster) (belfry_scheduler_workers{cluster=~"$cluster"})) or vector(0)`, says: "Workers of the selected clusters."},

		{title: "Heartbeats", unit: "s", query: `min by (name) (time() - (belfry_job_last_success_timestamp_seconds{cluster=~"$cluster",name=~"heartbeat-.*"} > 0))`, legend: "{{name}}", says: "Time since the last success of each heartbeat job, which runs every 15 s."},
		{title: "Runs a second", unit: "ops", query: `sum by (cluster) (rate(belfry_worker_starts_total{cluster=~"$cluster"}[1m]))`, legend: "{{cluster}}", says: "Started commands."},
		{title: "Lateness", unit: "s", query: `histogram_quantile(0.99, sum by (le, cluster) (rate(belfry_worker_lateness_seconds_bucket{cluster=~"$cluster"}[5m])))`, legend: "{{cluster}} p99", says: "Time between the planned start of a run and the start of its command. The points are late runs with their IDs."},
		{title: "Staged ahead", unit: "s", query: `histogram_quantile(0.05, sum by (le) (rate(belfry_scheduler_staged_ahead_seconds_bucket[5m])))`, legend: "p5", says: "Time between dispatching a run and its planned start. As long as it is positive, a slow Kafka delays no run."},
		{title: "How runs end", unit: "ops", query: `sum by (state) (rate(belfry_scheduler_ended_total{cluster=~"$cluster"}[1m]))`, legend: "{{state}}", says: "Runs that reached their final state."},
		{title: "Overdue runs", unit: "short", query: `sum by (cluster) (belfry_scheduler_overdue_runs{cluster=~"$cluster"})`, legend: "{{cluster}}", says: "Runs that should have started."},
		{title: "Free slots", unit: "short", query: `max by (cluster) (belfry_scheduler_slots_free{cluster=~"$cluster"})`, legend: "{{cluster}}", says: "Slots of workers that have partitions."},
		{title: "Not ready", unit: "short", query: `sum by (code) (belfry_unready)`, legend: "{{code}}", says: "Members that cannot do their work, by reason."},
		{title: "Late starts", unit: "percentunit", query: `belfry:late_starts:ratio5m{cluster=~"$cluster"}`, legend: "{{cluster}}", says: "Share of runs in the last 5 minutes that started more than a second late."},
		{title: "Requests to servers", unit: "reqps", query: `sum by (area, class) (rate(belfry_http_requests_total[1m]))`, legend: "{{area}} {{class}}", says: "Requests for pages and the API."},
		{title: "History behind", unit: "s", query: `max by (instance) (belfry_history_behind_seconds)`, legend: "{{instance}}", says: "Age of the state that servers show."},
		{title: "Dead letters", unit: "short", query: `sum(increase(belfry_scheduler_dead_letters_total[10m]))`, legend: "in 10 min", says: "Runs given up and records that could not be read."},
	}}
}

func members() board {
	return board{"belfry-schedulers", "Belfry: schedulers and workers", []panel{
		{title: "Shards", unit: "short", query: `belfry_scheduler_shards`, legend: "{{instance}}", says: "Shards that the scheduler owns and has loaded."},
		{title: "Transactions", unit: "s", query: `histogram_quantile(0.99, sum by (le, instance) (rate(belfry_scheduler_transaction_seconds_bucket[5m])))`, legend: "{{instance}} p99", says: "Duration of a shard's transactions."},
		{title: "Transactions a second", unit: "ops", query: `sum by (instance) (rate(belfry_scheduler_transaction_seconds_count[1m]))`, legend: "{{instance}}", says: "Transactions of all shards."},
		{title: "Records a transaction", unit: "short", query: `sum(rate(belfry_scheduler_transaction_records_sum[5m])) / sum(rate(belfry_scheduler_transaction_records_count[5m]))`, legend: "mean", says: "A transaction with many records costs no more than one with a few."},
		{title: "Events unread", unit: "short", query: `sum by (instance) (belfry_scheduler_events_lag_records)`, legend: "{{instance}}", says: "Records of the events topic that the schedulers have not read yet."},
		{title: "Take-overs", unit: "s", query: `belfry_scheduler_take_over_seconds_sum / belfry_scheduler_take_over_seconds_count`, legend: "{{instance}} mean", says: "Time from fencing the previous owner to the first step, since the scheduler started."},
		{title: "Shards given up", unit: "short", query: `sum by (class) (increase(belfry_scheduler_given_up_total[10m]))`, legend: "{{class}}", says: "Shards that a scheduler had to read again after an error."},
		{title: "Errors of schedulers", unit: "short", query: `sum by (what) (increase(belfry_scheduler_errors_total[10m]))`, legend: "{{what}}", says: "Errors outside of transactions, in 10 min."},
		{title: "Unfinished runs", unit: "short", query: `sum by (instance) (belfry_scheduler_unfinished_runs)`, legend: "{{instance}}", says: "Runs that have not ended."},
		{title: "Slots in use", unit: "percentunit", query: `1 - sum by (cluster) (belfry_worker_slots_free{cluster=~"$cluster"}) / sum by (cluster) (belfry_worker_slots{cluster=~"$cluster"})`, legend: "{{cluster}}", says: "Share of slots in use, according to the latest heartbeats."},
		{title: "Claims", unit: "s", query: `histogram_quantile(0.99, sum by (le, cluster) (rate(belfry_worker_claim_seconds_bucket{cluster=~"$cluster"}[5m])))`, legend: "{{cluster}} p99", says: "Duration of claim transactions."},
		{title: "Claimed ahead", unit: "s", query: `histogram_quantile(0.5, sum by (le, cluster) (rate(belfry_worker_claimed_ahead_seconds_bucket{cluster=~"$cluster"}[5m])))`, legend: "{{cluster}} p50", says: "Time between the claim of a run and its planned start."},
		{title: "Returns", unit: "ops", query: `sum by (reason) (rate(belfry_worker_returns_total{cluster=~"$cluster"}[5m]))`, legend: "{{reason}}", says: "Runs that workers returned without starting them."},
		{title: "Errors of workers", unit: "short", query: `sum by (what) (increase(belfry_worker_errors_total{cluster=~"$cluster"}[10m]))`, legend: "{{what}}", says: "Errors of Kafka clients, in 10 min."},
		{title: "Since the last heartbeat", unit: "s", query: `time() - (belfry_worker_last_beat_timestamp_seconds{cluster=~"$cluster"} > 0)`, legend: "{{instance}}", says: "Time since a worker sent its last acknowledged heartbeat."},
		{title: "Since the last commit", unit: "s", query: `time() - (belfry_scheduler_last_commit_timestamp_seconds > 0)`, legend: "{{instance}}", says: "Time since a scheduler committed its last transaction."},
		{title: "Clock offset", unit: "s", query: `abs(belfry_scheduler_clock_offset_seconds)`, legend: "{{instance}}", says: "Largest difference between the clock of a member and that of the scheduler."},
		{title: "Running commands", unit: "short", query: `sum by (cluster) (belfry_worker_running_runs{cluster=~"$cluster"})`, legend: "{{cluster}}", says: "Commands that are running now."},
	}}
}

func jobs() board {
	return board{"belfry-job", "Belfry: jobs", []panel{
		{title: "Jobs", unit: "short", now: true, colours: neutral(), query: `sum(belfry_scheduler_jobs)`, says: "Jobs that schedulers know."},
		{title: "Enqueued, 1 h", unit: "short", now: true, colours: neutral(), query: `sum(increase(belfry_scheduler_enqueued_total{cluster=~"$cluster"}[1h]))`, says: "Attempts that were put on a queue."},
		{title: "Retries, 1 h", unit: "short", now: true, colours: neutral(), query: `sum(increase(belfry_scheduler_retries_total[1h]))`, says: "Attempts that failed and were retried."},
		{title: "Longest command", unit: "s", now: true, colours: neutral(), query: `max(belfry_worker_longest_run_seconds{cluster=~"$cluster"})`, says: "Age of the oldest running command."},
		{title: "Set aside", unit: "short", now: true, colours: redFrom(1), query: `sum(belfry_scheduler_set_aside_total)`, says: "Jobs and clusters that do not run because Kafka refuses their records."},
		{title: "Placed again, 1 h", unit: "short", now: true, colours: neutral(), query: `sum(increase(belfry_scheduler_placed_anew_total[1h]))`, says: "Runs that were put on a queue again, as the same attempt."},

		{title: "Triggers", unit: "ops", query: `sum by (trigger) (rate(belfry_scheduler_enqueued_total{cluster=~"$cluster"}[1m]))`, legend: "{{trigger}}", says: "Reasons for attempts."},
		{title: "Skipped", unit: "short", query: `sum by (reason) (increase(belfry_scheduler_skipped_total[10m])) > 0 or sum(increase(belfry_scheduler_skipped_total[10m]))`, legend: "{{reason}}", says: "Due times that did not run, in 10 min."},
		{title: "Attempts", unit: "ops", query: `sum by (state) (rate(belfry_worker_outcomes_total{cluster=~"$cluster"}[1m]))`, legend: "{{state}}", says: "Results of commands."},
		{title: "Run time", unit: "s", query: `histogram_quantile(0.9, sum by (le, cluster) (rate(belfry_worker_run_seconds_bucket{cluster=~"$cluster"}[5m])))`, legend: "{{cluster}} p90", says: "Duration of commands."},
		{title: "Failing share", unit: "percentunit", query: `sum by (cluster) (rate(belfry_scheduler_ended_total{cluster=~"$cluster",state!="succeeded"}[5m])) / sum by (cluster) (rate(belfry_scheduler_ended_total{cluster=~"$cluster"}[5m]))`, legend: "{{cluster}}", says: "Share of ended runs that did not succeed."},
		{title: "Without success for", unit: "s", query: `topk(10, time() - (max by (name) (belfry_job_last_success_timestamp_seconds{cluster=~"$cluster"}) > 0))`, legend: "{{name}}", says: "Time since the last success, for the ten jobs where it is longest."},
		{title: "Failures in a row", unit: "short", query: `topk(10, max by (name) (belfry_job_failures_in_row{cluster=~"$cluster"}))`, legend: "{{name}}", says: "The ten jobs with the most consecutive failures."},
		{title: "Late reports", unit: "short", query: `sum by (report) (increase(belfry_scheduler_late_reports_total[10m]))`, legend: "{{report}}", says: "Reports about runs that another worker had received."},

		{title: "Pending timers", unit: "short", query: `sum(belfry_scheduler_pending_timers)`, legend: "pending", says: "Timers that have not fired yet."},
		{title: "Timers a second", unit: "ops", query: `sum by (result) (rate(belfry_scheduler_timers_total[5m]))`, legend: "{{result}}", says: "Timer requests handled, and timers fired."},
		{title: "Oldest timer that waits", unit: "s", query: `max(belfry_scheduler_timer_overdue_seconds)`, legend: "overdue", says: "Age of the oldest timer that is due and has not started."},
		{title: "Holders of locks", unit: "short", query: `max by (lock) (belfry_lock_holding_runs)`, legend: "{{lock}}", says: "Runs that hold a permit. A free lock has no line."},
		{title: "Wait for locks", unit: "s", query: `max by (lock) (belfry_lock_wait_seconds)`, legend: "{{lock}}", says: "How long the first run in the queue of each lock has waited."},
		{title: "Hosts down", unit: "short", query: `max(belfry_hosts_down)`, legend: "down", says: "Hosts that are down, and that a job with each expects."},
		{title: "Unhealthy executors", unit: "short", query: `sum by (executor) (1 - belfry_worker_executor_healthy{cluster=~"$cluster"})`, legend: "{{executor}}", says: "Workers whose executor takes no runs, as when its engine is away."},
		{title: "Optional parts that are down", unit: "short", query: `sum by (part) (belfry_part_down)`, legend: "{{part}}", says: "Processes in which an optional part does not work. Jobs continue."},
	}}
}

func kafka() board {
	return board{"belfry-kafka", "Belfry: Kafka and ZooKeeper", []panel{
		{title: "Active controllers", unit: "short", now: true, colours: exactlyOne(), query: `sum(kafka_controller_active_controllers) or vector(0)`, says: "Must be 1."},
		{title: "Offline partitions", unit: "short", now: true, colours: redFrom(1), query: `max(kafka_controller_offline_partitions)`, says: "Partitions without a leader."},
		{title: "Under min ISR", unit: "short", now: true, colours: redFrom(1), query: `sum(kafka_server_under_min_isr_partitions)`, says: "Partitions that cannot be written."},
		{title: "Under-replicated", unit: "short", now: true, colours: orangeFrom(1), query: `sum(kafka_server_under_replicated_partitions)`, says: "Partitions that lack a replica."},
		{title: "Brokers", unit: "short", now: true, colours: atLeastOne(), query: `sum(belfry:broker:up) or vector(0)`, says: "Brokers that answer."},
		{title: "Unclean elections", unit: "short", now: true, colours: redFrom(1), query: `sum(kafka_controller_unclean_elections_total)`, says: "Number since the start of the controllers."},

		{title: "Produce", unit: "ms", query: `kafka_network_request_total_milliseconds{request="Produce",quantile="0.99"}`, legend: "{{instance}} p99", says: "Duration of writes, measured by the brokers."},
		{title: "Requests a second", unit: "reqps", query: `sum by (request) (rate(kafka_network_requests_total[1m]))`, legend: "{{request}}", says: "Requests of the kinds that Belfry uses."},
		{title: "Handlers idle", unit: "percentunit", query: `kafka_server_request_handler_idle_ratio`, legend: "{{instance}}", says: "Share of time in which request handlers are idle. Below 0.3, requests begin to wait."},
		{title: "Request queue", unit: "short", query: `kafka_network_request_queue_size`, legend: "{{instance}}", says: "Requests that wait for a handler."},
		{title: "Bytes in", unit: "Bps", query: `sum by (instance) (rate(kafka_server_bytesin_total[1m]))`, legend: "{{instance}}", says: "Bytes from producers."},
		{title: "ISR shrinks", unit: "short", query: `sum by (instance) (increase(kafka_server_isr_shrinks_total[10m]))`, legend: "{{instance}}", says: "Replicas that fell out of sync, in 10 min."},
		{title: "Garbage collection", unit: "percentunit", query: `sum by (instance) (rate(jvm_gc_collection_seconds_sum{job="kafka"}[1m]))`, legend: "{{instance}}", says: "Share of time spent on garbage collection."},
		{title: "Raft epoch", unit: "short", kraft: true, query: `max(kafka_raft_current_epoch)`, legend: "epoch", says: "Increases with each election of a controller."},
		{title: "ZooKeeper", unit: "ms", zookeeper: true, query: `zookeeper_avg_latency`, legend: "{{instance}} mean", says: "Mean time until an answer."},
		{title: "ZooKeeper connections", unit: "short", zookeeper: true, query: `zookeeper_num_alive_connections`, legend: "{{instance}}", says: "Connections of brokers."},

		{title: "Belfry's requests", unit: "reqps", query: `sum by (client) (rate(belfry_kafka_request_duration_e2e_seconds_count[1m]))`, legend: "{{client}}", says: "Requests with an answer."},
		{title: "Belfry's request latency", unit: "s", query: `histogram_quantile(0.99, sum by (le, client) (rate(belfry_kafka_request_duration_e2e_seconds_bucket[5m])))`, legend: "{{client}} p99", says: "Duration of requests, measured by Belfry's clients. Fetches include waiting for records."},
		{title: "Belfry's records", unit: "ops", query: `sum by (client) (rate(belfry_kafka_fetch_records_total[1m]))`, legend: "{{client}} read", says: "Records read."},
		{title: "Belfry's bytes out", unit: "Bps", query: `sum by (instance) (rate(belfry_kafka_write_bytes_total[1m]))`, legend: "{{instance}}", says: "Bytes sent to brokers."},
		{title: "Belfry's I/O wait", unit: "percentunit", query: `sum by (instance) (rate(belfry_kafka_write_wait_seconds_sum[1m]))`, legend: "{{instance}} write", says: "Share of time in which requests wait to be written."},
		{title: "Belfry's failures", unit: "ops", query: `sum by (instance) (rate(belfry_kafka_connect_errors_total[5m]) + rate(belfry_kafka_read_errors_total[5m]) + rate(belfry_kafka_write_errors_total[5m]))`, legend: "{{instance}}", says: "Connections that were refused or interrupted."},
	}}
}

func hosts() board {
	return board{"belfry-hosts", "Belfry: hosts", []panel{
		{title: "Processors", unit: "percentunit", query: `1 - avg by (instance) (rate(node_cpu_seconds_total{mode="idle"}[1m]))`, legend: "{{instance}}", says: "Share of processor time in use."},
		{title: "Memory", unit: "percentunit", query: `1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes`, legend: "{{instance}}", says: "Share of memory that is not available."},
		{title: "Disks free", unit: "percentunit", query: `min by (instance) (node_filesystem_avail_bytes{fstype!~"tmpfs|squashfs"} / node_filesystem_size_bytes)`, legend: "{{instance}}", says: "Free share of the fullest disk."},
		{title: "Disk time", unit: "percentunit", query: `max by (instance) (rate(node_disk_io_time_seconds_total[1m]))`, legend: "{{instance}}", says: "Share of time in which the busiest disk works."},
		{title: "Network", unit: "Bps", query: `sum by (instance) (rate(node_network_transmit_bytes_total[1m]))`, legend: "{{instance}} out", says: "Bytes sent, over all devices."},
		{title: "Segments sent again", unit: "percentunit", query: `sum by (instance) (rate(node_netstat_Tcp_RetransSegs[5m])) / sum by (instance) (rate(node_netstat_Tcp_OutSegs[5m]))`, legend: "{{instance}}", says: "Share of TCP segments that were lost."},
		{title: "Name lookups", unit: "s", query: `max by (instance) (probe_dns_lookup_time_seconds)`, legend: "{{instance}}", says: "Time to resolve the name of a broker."},
		{title: "Clock", unit: "s", query: `node_timex_offset_seconds`, legend: "{{instance}}", says: "Difference between the clock and its time source, estimated by the kernel."},
		{title: "Blocked processes", unit: "short", query: `node_procs_blocked`, legend: "{{instance}}", says: "Processes that wait for a disk."},
		{title: "Load", unit: "short", query: `node_load1`, legend: "{{instance}}", says: "Number of processes that are running or ready to run."},
		{title: "Belfry's memory", unit: "bytes", query: `process_resident_memory_bytes{job=~"belfry-.*"}`, legend: "{{instance}}", says: "Memory of Belfry's processes, without commands."},
		{title: "Belfry's control groups", unit: "bytes", query: `belfry_cgroup_memory_used_bytes`, legend: "{{instance}}", says: "Memory of Belfry, its commands and their cached files."},
		{title: "Held back", unit: "percentunit", query: `rate(belfry_cgroup_cpu_throttled_seconds_total[1m])`, legend: "{{instance}}", says: "Share of time in which the processor limit stopped Belfry or its commands."},
	}}
}

func alerting() board {
	return board{"belfry-alerting", "Belfry: alerting and on-call", []panel{
		{title: "Pages now", unit: "short", now: true, colours: redFrom(1), query: `count(ALERTS{alertstate="firing",notify="page"}) or vector(0)`, says: "Alerts that wake somebody."},
		{title: "Tickets now", unit: "short", now: true, colours: orangeFrom(1), query: `count(ALERTS{alertstate="firing",notify="ticket"}) or vector(0)`, says: "Alerts that can wait until the morning."},
		{title: "Targets down", unit: "short", now: true, colours: redFrom(1), query: `count(up == 0) or vector(0)`, says: "Targets that Prometheus cannot scrape."},
		{title: "Watchdog", unit: "short", now: true, colours: exactlyOne(), query: `count(ALERTS{alertname="Watchdog",alertstate="firing"}) or vector(0)`, says: "Must be 1. Otherwise alerts do not reach anybody."},

		{title: "Firing", unit: "short", query: `count by (alertname, severity) (ALERTS{alertstate="firing"})`, legend: "{{alertname}} {{severity}}", says: "Firing alerts by name."},
		{title: "Notices", unit: "ops", query: `sum by (integration) (rate(alertmanager_notifications_total[5m]))`, legend: "{{integration}}", says: "Messages sent by Alertmanager."},
		{title: "Notices that failed", unit: "ops", query: `sum by (integration) (rate(alertmanager_notifications_failed_total[5m]))`, legend: "{{integration}}", says: "Messages that Alertmanager could not deliver and will retry."},
		{title: "Evaluation of rules", unit: "s", query: `max by (rules) (label_replace(prometheus_rule_group_last_duration_seconds, "rules", "$1", "rule_group", ".*;(.*)"))`, legend: "{{rules}}", says: "Must be shorter than the interval of 5 s."},
		{title: "Scrapes", unit: "s", query: `max by (job) (scrape_duration_seconds)`, legend: "{{job}}", says: "Duration of the slowest scrape of each job."},
		{title: "Series of a scrape", unit: "short", query: `max by (job) (scrape_samples_scraped)`, legend: "{{job}}", says: "Most series in a scrape of each job. A worker has at most 400."},
	}}
}
