package lint

// Code identifies a lint. BF000 stands for all problems that make a file
// invalid.
type Code string

// The codes. Users rely on them, so a code never gets a new meaning.
const (
	Invalid           Code = "BF000"
	Seconds           Code = "BF001"
	Never             Code = "BF002"
	Rare              Code = "BF003"
	ClockChange       Code = "BF004"
	EitherDay         Code = "BF005"
	QuartzDay         Code = "BF006"
	UnevenStep        Code = "BF007"
	Overlapping       Code = "BF008"
	WideJitter        Code = "BF009"
	SameSecond        Code = "BF010"
	LongCatchUp       Code = "BF011"
	EveryMinute       Code = "BF012"
	CalendarsLast     Code = "BF013"
	Backgrounds       Code = "BF014"
	CutAtHash         Code = "BF015"
	OpenQuote         Code = "BF016"
	Typography        Code = "BF017"
	UserColumn        Code = "BF018"
	BarePercent       Code = "BF019"
	DockerRun         Code = "BF020"
	LostTab           Code = "BF021"
	LikeAction        Code = "BF022"
	LiteralCredential Code = "BF023"
	PlainSecret       Code = "BF024"
	NoTimeout         Code = "BF025"
	StaleInput        Code = "BF026"
	AllMustFail       Code = "BF027"
	LastStepOnly      Code = "BF028"
	Inherited         Code = "BF029"
	OutageBlocks      Code = "BF030"
	NoPast            Code = "BF031"
	HandlerOutput     Code = "BF032"
	Unexpanded        Code = "BF033"
	UnknownVariable   Code = "BF034"
	NotSent           Code = "BF035"
	NoEffect          Code = "BF036"
	NeedsTimers       Code = "BF037"
	TimersWithNeeds   Code = "BF038"
	LateCatchUp       Code = "BF039"
	EmptyLimit        Code = "BF040"
	ImpliedWindow     Code = "BF041"
	OddPattern        Code = "BF042"
	ShortDeadline     Code = "BF043"
	StarMinute        Code = "BF044"
	BashOnly          Code = "BF045"
	UncheckedSteps    Code = "BF046"
	SkippedTrap       Code = "BF047"
)

// FailsStrict reports whether validate --strict fails on the lint. The list is closed, so that a file
// which passes goes on passing: a new lint only advises.
func (c Code) FailsStrict() bool {
	return c <= NoTimeout || c == AllMustFail || c == NoPast || c == UnknownVariable || c == NotSent
}

// Severity is how likely a finding is a mistake.
type Severity string

// An error makes the file invalid. A warning is probably a mistake. A note may
// surprise the author.
const (
	Error   Severity = "error"
	Warning Severity = "warning"
	Note    Severity = "note"
)

// Lint describes a code.
type Lint struct {
	Code     Code
	Severity Severity
	Title    string
}

// Lints returns all lints in the order of their codes.
func Lints() []Lint {
	return []Lint{
		{Invalid, Error, "the file is not valid"},
		{Seconds, Warning, "a schedule with seconds fires too often"},
		{Never, Warning, "the job never runs"},
		{Rare, Note, "the job runs rarely, or not in every month"},
		{ClockChange, Warning, "daylight saving time skips or repeats a due time"},
		{EitherDay, Warning, "due if either the day of month or the day of week matches"},
		{QuartzDay, Warning, "Quartz numbers the days of the week differently"},
		{UnevenStep, Note, "a step does not divide its field"},
		{Overlapping, Warning, "runs may overlap with themselves"},
		{WideJitter, Note, "jitter is wider than the gap between due times"},
		{SameSecond, Note, "many jobs are due in the same second"},
		{LongCatchUp, Warning, "catching up could mean thousands of runs"},
		{EveryMinute, Warning, "due every minute of an hour"},
		{CalendarsLast, Warning, "a calendar has ended or will end soon"},
		{Backgrounds, Warning, "a process in the background ends with its command"},
		{CutAtHash, Warning, "a comment cuts a value short"},
		{OpenQuote, Warning, "a quote in a command is not closed"},
		{Typography, Warning, "a command has typographic quotes, dashes or spaces"},
		{UserColumn, Warning, "a user's crontab has a column for the user"},
		{BarePercent, Warning, "a % ends a crontab's command"},
		{DockerRun, Warning, "a container outlives its run"},
		{LostTab, Warning, "a tab in a value without quotes is dropped"},
		{LikeAction, Note, "a built-in action could replace the command"},
		{LiteralCredential, Warning, "a header holds a credential"},
		{PlainSecret, Warning, "a secret is sent without TLS"},
		{NoTimeout, Note, "requests that hang would pile up"},
		{StaleInput, Warning, "a job is due shortly before a job that it needs"},
		{AllMustFail, Warning, "a handler waits for failures that exclude each other"},
		{LastStepOnly, Note, "a handler misses the failures of earlier steps"},
		{Inherited, Note, "a field is overridden by the first dependency"},
		{OutageBlocks, Note, "one outage would block the job"},
		{NoPast, Warning, "depends_on_past has no due times to order"},
		{HandlerOutput, Note, "a handler uses an output that may be missing"},
		{Unexpanded, Warning, "a variable is not expanded"},
		{UnknownVariable, Warning, "Belfry does not set a variable"},
		{NotSent, Warning, "a part of a request cannot be sent"},
		{NoEffect, Note, "a field does not apply to the job's runs"},
		{NeedsTimers, Warning, "a job depends on a job with timers"},
		{TimersWithNeeds, Warning, "a job with timers has dependencies"},
		{LateCatchUp, Note, "catch_up overrides start_deadline"},
		{EmptyLimit, Warning, "an empty value has no effect"},
		{ImpliedWindow, Note, "start_deadline also limits catching up"},
		{OddPattern, Warning, "a body pattern does not mean what it seems to"},
		{ShortDeadline, Warning, "the schedule cannot meet expect_success_within"},
		{StarMinute, Warning, "due every minute of separate hours or days"},
		{BashOnly, Warning, "a command for sh has syntax that needs bash"},
		{UncheckedSteps, Warning, "the steps of a script cannot be checked"},
		{SkippedTrap, Warning, "sh skips an EXIT trap at a timeout"},
	}
}

// Describe returns the lint with the code, or false if there is none.
func Describe(code Code) (Lint, bool) {
	for _, l := range Lints() {
		if l.Code == code {
			return l, true
		}
	}
	return Lint{}, false
}
