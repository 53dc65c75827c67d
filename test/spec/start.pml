/* An attempt starts at most once: the protocol of internal/core/dispatch and internal/core/claim/contact/check.go.
 *
 * There is one attempt with up to LAST dispatches, two workers, two lanes, and two owners of the shard. Any process
 * may stop for ever or stand still between two steps, so crashes, paused machines and slow commits are always
 * included. An owner may take a worker for silent at any time, and a worker may always find that control does not
 * answer. No clock is used, except by a worker of an earlier release (OLD). Logs are flags that readers see once they
 * are set. The model leaves out locks, repeated claims, torn transactions, incarnations and deposed leaders.
 *
 * Each NO_ macro leaves one rule out. The script check shows that the attempt can then start twice.
 *
 *   NO_RECALL     an owner commits a recall before it takes a run
 *   NO_REREAD     it reads the lanes and the events after that commit
 *   NO_ALL_LANES  it reads every lane
 *   NO_MISSING    it counts a run as started if the holder's heartbeats are gone
 *   NO_FENCING    only the latest owner can commit
 *   NO_CHECK      a worker reads control after its announcement
 *   NO_GAP        if it cannot, it starts only if a lane has no gap before its next heartbeat
 *   NO_SAME_GAP   an owner takes a run only if each lane has what the worker counts as a gap
 *   NO_CLEARED    and only if it has read control since its claim
 *   NO_WAIT       an owner waits for an OLD worker's timeouts
 *
 * Other macros:
 *
 *   OLD           worker 0 is of an earlier release: it does not check, and trusts its clock
 *   PAUSE         that clock can stop
 *   LOSE          Kafka loses an acknowledged announcement
 *   BROKER        instead of safety, check that a claimed run starts while events, control and a lane are down
 *   NO_FALLBACK   a worker always waits for control
 */
#define old(w) (OLD && w == 0)
#define up(lane) (down != lane)

byte fence = 1, polled, epoch, starts;
byte claimed[LAST+2];                    /* events: the holder plus 1 */
bool starting[LAST+2], returned[LAST+2]; /* events */
bool recalled[LAST+2];                   /* control */
byte announced[LAST+2];                  /* the lanes, a bit for each */
byte gap[2];                             /* the lanes with a gap after the worker's last heartbeat */
bool inTouch, lookFresh;                 /* what the clock of the OLD worker tells it */
byte down;                               /* the lane on the dead broker, or 0 */
bool staged;

inline readControl() { atomic { stop = stop || recalled[f]; gap[w] = 0 } }

/* A heartbeat repeats an announcement that events may lack. */
inline heartbeat(lane) {
  atomic { up(lane) ->
    if :: !starting[f] -> announced[f] = announced[f] | lane :: else fi;
    stop = !NO_GAP && (gap[w] & lane) != 0
  }
}

proctype worker(byte w) {
  byte f; bool stop, cleared;
end:
  do
  :: atomic { polled < fence -> polled++; f = polled; inTouch = inTouch || old(w) }
     atomic { readControl(); lookFresh = lookFresh || old(w) }
     claimed[f] = w + 1;
     if
     :: !BROKER && (!old(w) || lookFresh)
     :: atomic { readControl(); cleared = true }
     fi;
     staged = BROKER;
     if
     :: stop
     :: else ->
        if
        :: atomic { !down -> starting[f] = true }
        :: atomic { up(1) -> announced[f] = announced[f] | 1 }
        :: atomic { up(2) -> announced[f] = announced[f] | 2 }
        fi;
        if
        :: atomic { old(w) -> stop = !inTouch }
        :: !old(w) && NO_CHECK
        :: atomic { !old(w) && !down -> readControl() }
        :: !old(w) && !NO_FALLBACK && (cleared || NO_CLEARED) ->
           if :: heartbeat(1) :: heartbeat(2) fi
        fi
     fi;
     if
     :: stop -> returned[f] = true
     :: else -> atomic { starts++; printf("worker %d starts dispatch %d\n", w, f); assert(starts == 1) }
     fi;
     atomic { f = 0; stop = false; cleared = false }
  od
}

/* A commit is atomic, and begins with this. */
#define mayCommit if :: epoch == mine || NO_FENCING :: else -> goto fenced fi

/* The owner's timeout is longer than the worker's. */
inline waitOut(flag) { if :: !NO_WAIT -> flag = false :: PAUSE || NO_WAIT fi }

/* A lane that has stalled has too few heartbeats for a gap, however long the worker was silent. */
inline readLane(lane) {
  atomic {
    if :: gap[holder-1] = gap[holder-1] | lane :: true fi;
    may = may || (announced[f] & lane) != 0 || (!NO_SAME_GAP && (gap[holder-1] & lane) == 0)
  }
}

inline readAnnouncements() {
  if
  :: !holder ->
     waitOut(lookFresh);
     may = claimed[f] != 0
  :: else ->
     if :: old(holder-1) -> waitOut(inTouch) :: else fi;
     if
     :: atomic { expired -> may = !NO_MISSING; gap[holder-1] = 3 }
     :: else -> readLane(1); if :: !NO_ALL_LANES -> readLane(2) :: else fi
     fi;
     may = (may || starting[f]) && !returned[f]
  fi
}

proctype owner() {
  byte mine, f, holder; bool expired, may;
  atomic { epoch++; mine = epoch; f = fence; if :: claimed[f] -> expired = true :: true fi }
  do
  :: f < LAST ->
     holder = claimed[f];
     if :: NO_REREAD -> readAnnouncements() :: else fi;
     if :: !NO_RECALL -> atomic { mayCommit; recalled[f] = true } :: else fi;
     if :: !NO_REREAD -> readAnnouncements() :: else fi;
     if
     :: may
     :: else -> atomic { mayCommit; f++; fence++; expired = false; printf("owner %d writes dispatch %d\n", mine, f) }
     fi;
     atomic { holder = 0; may = false }
  :: break
  od;
fenced: skip
}

init {
  atomic { run worker(0); run worker(1); if :: !BROKER -> run owner(); run owner() :: else fi }
  if
  :: BROKER -> staged; if :: down = 1 :: down = 2 fi; timeout; assert(starts == 1)
  :: LOSE -> atomic { starting[1] = false; announced[1] = 0 }
  :: else
  fi
}
