package routes

// Jobs.
const (
	ApplyJobs       Route = "POST /apply"
	ListJobs        Route = "GET /jobs"
	DeleteJob       Route = "DELETE /jobs/{job}"
	GetJob          Route = "GET /jobs/{job}"
	PutJob          Route = "PUT /jobs/{job}"
	CancelBacklog   Route = "POST /jobs/{job}/cancel"
	ListDefinitions Route = "GET /jobs/{job}/definitions"
	ExplainJob      Route = "GET /jobs/{job}/explain"
	GetNextDue      Route = "GET /jobs/{job}/next"
	RunJob          Route = "POST /jobs/{job}/run"
	PlanJobs        Route = "POST /plan"
	ListStates      Route = "GET /states"
)

// Pauses, holds, skips and mutes.
const (
	HoldJobs    Route = "POST /holds"
	ReleaseJobs Route = "POST /holds/release"
	HoldJob     Route = "POST /jobs/{job}/hold"
	MuteJob     Route = "POST /jobs/{job}/mute"
	PauseJob    Route = "POST /jobs/{job}/pause"
	ReleaseJob  Route = "POST /jobs/{job}/release"
	ResumeJob   Route = "POST /jobs/{job}/resume"
	SkipJob     Route = "POST /jobs/{job}/skip"
	UnmuteJob   Route = "POST /jobs/{job}/unmute"
	UnskipJob   Route = "POST /jobs/{job}/unskip"
)

// Runs.
const (
	FollowEvents     Route = "GET /events"
	ListLedger       Route = "GET /ledger"
	ListRuns         Route = "GET /runs"
	GetRun           Route = "GET /runs/{run}"
	CancelRun        Route = "POST /runs/{run}/cancel"
	ExplainRun       Route = "GET /runs/{run}/chain"
	DiscardRun       Route = "POST /runs/{run}/discard"
	DeleteLogs       Route = "DELETE /runs/{run}/logs"
	GetLogs          Route = "GET /runs/{run}/logs"
	MarkRunSucceeded Route = "POST /runs/{run}/mark-succeeded"
	ReplayRun        Route = "POST /runs/{run}/replay"
	RequeueRun       Route = "POST /runs/{run}/requeue"
)

// Backfills and chains.
const (
	ListBackfills  Route = "GET /backfills"
	StartChain     Route = "POST /chains"
	GetChain       Route = "GET /chains/{chain}"
	ChangeChain    Route = "POST /chains/{chain}/{step}"
	BackfillJob    Route = "POST /jobs/{job}/backfills"
	ChangeBackfill Route = "POST /jobs/{job}/backfills/{backfill}/{step}"
)

// Dead letters.
const (
	ListDead    Route = "GET /dead"
	DiscardDead Route = "POST /dead/discard"
	RequeueDead Route = "POST /dead/requeue"
)

// Timers.
const (
	ListTimers   Route = "GET /jobs/{job}/timers"
	ChangeTimers Route = "POST /jobs/{job}/timers"
	CancelTimer  Route = "DELETE /jobs/{job}/timers/{key}"
	GetTimer     Route = "GET /jobs/{job}/timers/{key}"
	SetTimer     Route = "PUT /jobs/{job}/timers/{key}"
)

// Tokens.
const (
	GetMe       Route = "GET /me"
	ListTokens  Route = "GET /tokens"
	CreateToken Route = "POST /tokens"
	RevokeToken Route = "DELETE /tokens/{token}"
	RotateToken Route = "POST /tokens/{token}/rotate"
)

// Notices and the audit log.
const (
	ListAudit   Route = "GET /audit"
	ListNotices Route = "GET /notices"
	ListTargets Route = "GET /targets"
	TestTarget  Route = "POST /targets/{target}/test"
)

// Status and statistics.
const (
	GetCalendar Route = "GET /calendar"
	GetLoad     Route = "GET /load"
	GetOverview Route = "GET /overview"
	GetReport   Route = "GET /report"
	GetStats    Route = "GET /stats"
	GetStatus   Route = "GET /status"
)

// Schedulers, workers and topics.
const (
	AcceptClock    Route = "POST /clock/accept"
	ListMembers    Route = "GET /members"
	GetProgress    Route = "GET /progress"
	ListShards     Route = "GET /shards"
	ListTopics     Route = "GET /topics"
	ListUnreadable Route = "GET /unreadable"
	DrainWorker    Route = "POST /workers/{worker}/drain"
	UndrainWorker  Route = "POST /workers/{worker}/undrain"
)
