package topic

// SyncTimeConfig is a read-only setting of the embedded broker: how long a sync of its disk takes, in milliseconds.
const SyncTimeConfig = "belfry.disk.sync.ms"
