# The linter settings. `make lint` runs them with the golangci-lint version
# pinned in mk/check.mk. Exceptions are listed under exclusions below, each
# with its reason. A nolint comment is only for a single line.
version: "2"

run:
  allow-parallel-runners: true # several clones can run it at once

linters:
  # All except those below. The version is pinned, so "all" never changes.
  default: all
  disable:
    # Deprecated; each has a successor with another name.
    - exhaustruct
    - gomodguard
    - wsl

    # For libraries and formats Belfry does not use.
    - arangolint
    - clickhouselint
    - ginkgolinter
    - goheader
    - protogetter
    - spancheck
    - zerologlint

    # Layout is left to gofumpt, goimports and the author.
    - embeddedstructfieldcheck # blank lines after embedded fields
    - funcorder                # methods are in the order in which they are read
    - lll                      # text and tables can be wide
    - nlreturn                 # a blank line before every return
    - noinlineerr              # `if err := …` limits the scope of an error
    - tagalign                 # each longer name would move the columns
    - wsl_v5                   # blank lines by rule

    # Covered by other linters.
    - cyclop                   # gocognit bounds functions; a switch
    - gocyclo                  #   over all events is long but not complex
    - maintidx
    - goprintffuncname         # vet recognises printf wrappers by their behaviour
    - testpackage              # tests of shells need unexported names

    # Not wanted here.
    - contextcheck             # some reports must be sent after their context ended
    - err113                   # only errors that callers compare need a variable
    - exhaustruct_v5           # zero values are useful
    - forcetypeassert          # heap and kfake return the type they were given
    - funlen                   # a limit on lines rewards squeezing
    - goconst                  # repeated words in tests are clearer than constants
    - gosmopolitan             # users see times in their own time zone
    - ireturn                  # inputs and effects are sum types: interfaces
    - mnd                      # numbers have a unit and a comment
    - nilnil                   # docstrings say when a nil result is valid
    - nonamedreturns           # names explain functions with three results
    - paralleltest             # with two cores, parallel tests are chosen by hand
    - perfsprint               # fmt.Sprint is fine where speed does not matter
    - prealloc                 # done where measurements showed a benefit
    - recvcheck                # commands are values with a Run that sets fields
    - thelper                  # mistakes the cases of a table for helpers
    - tparallel                # see paralleltest
    - varnamelen               # short functions can use short names
    - wrapcheck                # errors are wrapped where that adds information

  settings:
    # The rules for imports between Belfry's own packages are in docs/layers_test.go.
    depguard:
      rules:
        # Pure packages have no side effects and depend only on their
        # arguments, so the simulator and the property tests can cover all of
        # their behaviour.
        pure:
          list-mode: lax
          allow: [net/url$, net/netip$] # these only parse
          files:
            - "**/internal/core/**"
            - "**/internal/telemetry/readiness/*.go"
            - "!**/internal/telemetry/readiness/atomic.go" # used by the goroutines of shells
            - "!**/internal/core/access/*.go" # draws random tokens, and puts the principal in a context
            - "!$test"
          deny:
            - {pkg: context, desc: "pure packages never wait, so there is nothing to cancel"}
            - {pkg: net$, desc: "pure packages do not use the network"}
            - {pkg: net/, desc: "pure packages do not use the network"}
            - {pkg: os$, desc: "pure packages do not use files, processes or environment variables; pass them the data"}
            - {pkg: os/, desc: "pure packages do not use files, processes or environment variables; pass them the data"}
            - {pkg: syscall, desc: "pure packages do not use files, processes or environment variables; pass them the data"}
            - {pkg: golang.org/x/sys, desc: "pure packages do not use files, processes or environment variables; pass them the data"}
            - {pkg: log$, desc: "pure packages do not log; return what happened, and let the shell log it"}
            - {pkg: log/, desc: "pure packages do not log; return what happened, and let the shell log it"}
            - {pkg: sync, desc: "pure packages are used by one goroutine at a time"}
            - {pkg: math/rand, desc: "pure packages are deterministic; pass random values to them, or use a hash of the run"}
            - {pkg: crypto/rand, desc: "pure packages are deterministic; pass random values to them, or use a hash of the run"}
            - {pkg: github.com/twmb/franz-go, desc: "pure packages do not use Kafka; they only encode and decode records"}
            - {pkg: github.com/prometheus, desc: "pure packages have no metrics; return what happened, and let the shell count it"}

        # For every file.
        all:
          files: [$all]
          deny:
            - {pkg: github.com/stretchr/testify/assert, desc: "use require, which stops a test at its first failure"}
            - {pkg: github.com/stretchr/testify/suite, desc: "use plain test functions, also for fixtures"}
            - {pkg: github.com/stretchr/testify/mock, desc: "use kfake instead of mocks"}
            - {pkg: encoding/json$, desc: "use encoding/json/v2, which preserves unknown fields of records"}
            - {pkg: math/rand$, desc: "use math/rand/v2"}
            - {pkg: log$, desc: "use log/slog with an injected logger"}
            - {pkg: github.com/pkg/errors, desc: "use errors and fmt.Errorf with %w"}
        # The binary contains no test code, except for kfake in the embedded
        # broker.
        shipped:
          files: ["!$test", "!**/test/**", "!**/tools/**", "!**/internal/kafka/broker/*.go"]
          deny:
            - {pkg: github.com/twmb/franz-go/pkg/kfake, desc: "only package broker can use kfake"}
            - {pkg: testing$, desc: "test code belongs in _test.go files and in test/"}
            - {pkg: github.com/stretchr/testify, desc: "test code belongs in _test.go files and in test/"}

    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.(Now|After|AfterFunc|Tick|NewTimer|NewTicker|Since|Until)$
          msg: "a pure package takes the current time as an argument"
        - pattern: ^time\.Sleep$
          msg: "a sleep cannot be cancelled: select on a timer and a context; in tests, wait for a condition or use testing/synctest"
        - pattern: ^(fmt\.Print(|f|ln)|print|println)$
          msg: "only cli prints, to an injected writer; use the logger"
        - pattern: ^os\.(Getenv|LookupEnv|Environ)$
          msg: "only cli reads the environment; take an option instead"
        - pattern: ^(os\.Exit|log\.Fatal.*)$
          msg: "return an error, so that deferred functions run"
        - pattern: ^signal\.
          msg: "only cli handles signals; use a context"
        - pattern: ^http\.(DefaultServeMux|Handle|HandleFunc|DefaultClient)$
          msg: "do not use the global state of net/http"
        - pattern: ^prometheus\.(MustRegister|Register|DefaultRegisterer|DefaultGatherer)$
          msg: "use the injected Registerer"

    dupword:
      ignore: [from, to] # as in "the time from from to to", where these are parameters
    errcheck:
      check-type-assertions: false # see forcetypeassert above
    exhaustive:
      # Switches over events, states and error classes must list every value,
      # because a default would hide values that are added later.
      default-signifies-exhaustive: false
      # Libraries can extend their enums.
      ignore-types: ['^(reflect|go/.*|github\.com/(twmb|goccy)/.*)\..*$']
    gocognit:
      min-complexity: 35 # enough for a switch over all inputs of a core
    gocritic:
      # Appending to the slice that a function returned is fine.
      disabled-checks: [appendAssign]
    gosec:
      excludes:
        - G115 # values are checked when they are read
        - G204 # running commands from data is what Belfry is for
        - G301 # folders of reports and tests follow the umask; the broker's are private
        - G302
        - G306
        - G304 # the operator chooses which files are read
        - G402 # the operator can turn verification off, which is logged
        - G404 # random numbers are not used for secrets
        - G702 # see G204
        - G703 # see G304
        - G704 # the operator chooses which servers are asked
    interfacebloat:
      max: 3 # interfaces are small and defined by their consumer
    misspell:
      locale: UK
      mode: restricted # comments only
    modernize:
      disable: [embedlit] # naming an embedded field can be clearer
    nolintlint:
      require-explanation: true
      require-specific: true
      allow-unused: false
    promlinter:
      strict: true
    revive:
      rules:
        - name: exported
          arguments: [checkPrivateReceivers, disableStutteringCheck]
        - name: package-comments
        - name: file-length-limit
          arguments: [{max: 600, skipComments: false, skipBlankLines: false}]
        - name: blank-imports
        - name: context-as-argument
        - name: context-keys-type
        - name: dot-imports
        - name: early-return
        - name: empty-block
        - name: error-naming
        - name: error-return
        - name: errorf
        - name: identical-branches
        - name: increment-decrement
        - name: indent-error-flow
        - name: range
        - name: receiver-naming
        - name: superfluous-else
        - name: time-naming
        - name: unexported-return
        - name: unnecessary-stmt
        - name: unreachable-code
        - name: unused-parameter
        - name: useless-break
        - name: var-declaration
        - name: waitgroup-by-value
    sloglint:
      no-mixed-args: true
      no-global: all # loggers are injected
      static-msg: true # so that messages can be searched for; use attributes for values
      key-naming-case: snake
      forbidden-keys: [time, level, msg, source]
    staticcheck:
      checks:
        - all
        - -ST1000 # revive's package-comments
        - -ST1003 # covered by revive
        - -ST1005 # messages can begin with a name such as Kafka
        - -ST1020 # covered by godoclint
        - -ST1021
        - -ST1022
        - -QF1001 # De Morgan's laws do not always make a condition clearer
        - -QF1008 # naming an embedded field can be clearer
    tagliatelle:
      case:
        rules: {json: snake, yaml: snake}
    usetesting:
      os-temp-dir: true

  exclusions:
    # There are no generated files.
    generated: strict
    rules:
      # The two directions of the codec list the same fields.
      - path: internal/core/jobstate/active_codec\.go
        linters: [dupl]
      # The OpenTelemetry SDK reads the OTEL_ variables itself, and this file checks the same ones.
      - {path: internal/worker/tracing/open.go, linters: [forbidigo], text: os.Getenv}
      # These constants are keys under which secrets are found.
      - {path: internal/core/job/http.go, linters: [gosec], text: G101}
      # These constants are the paths of the routes for tokens.
      - {path: internal/admin/routes/routes.go, linters: [gosec], text: G101}
      # It takes every string and every option for a possible failure. errcheck still demands the _.
      - {linters: [errchkjson], text: encoding/json/v2}
      # Exceptions from forbidigo.
      - linters: [forbidigo]
        text: a pure package takes the current time
        path-except: internal/(core|telemetry/readiness)/
      - linters: [forbidigo]
        text: a sleep cannot be cancelled
        path: test/harness/kafka/cluster/ # an interactive command
      - linters: [forbidigo]
        text: only cli|return an error
        path: (cmd/|internal/cli/|test/|tools/|_test\.go$|examples/(pingpong|events)/main\.go)
      - linters: [forbidigo]
        text: only cli handles signals
        path: internal/worker/(keeper|executor/shim)/ # separate processes; a keeper uses SIGCHLD
      - linters: [forbidigo]
        text: only cli handles signals
        path: internal/worker/executor/exec/shutdown\.go # only notes that SIGTERM came, which a context does not tell from SIGINT
      - linters: [forbidigo]
        text: only cli reads the environment
        path: internal/worker/executor/exec/(account|command)\.go # passes PATH, HOME and LANG to commands
      - linters: [forbidigo]
        text: only cli reads the environment
        path: internal/worker/keeper/client_linux\.go # passes SSL_CERT_FILE and SSL_CERT_DIR to the keeper
      - linters: [depguard]
        text: import 'encoding/json'
        path: (^|/)test/|_test\.go$|tools/dashboards/ # these are not shipped

      # The client needs only the standard library, and its examples are programs of their own.
      - linters: [depguard]
        text: import 'log'
        path: ^(client|examples/events)/
      - linters: [forbidigo]
        path: ^client/examples/
      - linters: [depguard]
        text: import 'testing'
        path: ^client/belfrytest/ # a package for the tests of applications

      # The init process of a virtual machine uses the console and the kernel's
      # command line, and has to poll for devices.
      - linters: [forbidigo]
        path: internal/worker/executor/microvm/guest/
      - linters: [tagliatelle]
        text: boot-source|machine-config # names of Firecracker
        path: internal/worker/executor/microvm/
      - linters: [tagliatelle]
        path: test/e2e/kubernetes/ # names of Kubernetes

      # The options of the JSON library cache what they learn about types.
      - linters: [gochecknoglobals]
        text: (writing|reading|canonical) is a global
        path: internal/core/(topic/codec|job/version)\.go

      # What is derived from a constant table.
      - linters: [gochecknoglobals]
        text: (reasons|emptyJob|jobVersions|runVersions) is a global
        path: internal/core/(run/reason|job/defaults|job/field_versions)\.go

      # As in package time, all code of a process must use the same time zone
      # data.
      - linters: [gochecknoglobals]
        text: chosen is a global
        path: internal/core/time/tzdata/

      # The names are passed in; `promtool check metrics` checks them.
      - linters: [promlinter]
        path: internal/(telemetry/metric/factory|scheduler/metrics/gauges)\.go

      # Grafana only provisions dashboards from files in version 1 of the format.
      - linters: [staticcheck]
        text: dashboardv2
        path: tools/dashboards/

      # Tables can repeat a word in adjacent columns.
      - linters: [dupword]
        path: /doc\.go$

      # Cookies are Secure if the server uses TLS, and "next" is checked to be a
      # path of this server.
      - linters: [gosec]
        text: G124|G710
        path: internal/server/auth/
      - linters: [bodyclose]
        text: response body must be closed
        path: internal/server/(api/jobs|web/base_path)_test\.go # their helpers close it

      # Names that differ from the convention on purpose.
      - linters: [errname]
        text: Problems # an error that is a list of problems, not a kind of error
      - linters: [revive]
        text: should be of the form # covered by godoclint

      - linters: [revive]
        text: exported method \w+Cmd\.Help should # its text is the documentation

      - linters: [forbidigo]
        text: only cli handles signals
        path: examples/pingpong/main\.go # a separate program
      - linters: [tagliatelle]
        path: examples/pingpong/answer\.go|deploy/charts_test\.go # names of external formats
      - linters: [tagliatelle]
        path: internal/cli/(jobs/sarif|cmdutil/problems)\.go|internal/server/api/page_test\.go # names of SARIF, editors and OpenAPI
      - linters: [tagliatelle]
        text: steady-state-hypothesis # a name of the Chaos Toolkit
        path: test/faults/chaos/

      - linters: [sloglint]
        text: message should be
        path: internal/kafka/broker/broker\.go # forwards messages of the broker library

      # These list everything that a backend or a history can do.
      - linters: [interfacebloat]
        path: internal/admin/(admin|runs/history)\.go
      # The context is only used within the call of Do that has set it.
      - linters: [containedctx]
        path: internal/server/history/schema/statements\.go
      # The answers of /healthz and /readyz and the API's errors are plain text and JSON, not HTML, and
      # html/template has escaped the pages.
      - linters: [gosec]
        text: G705
        path: internal/app/httpserver/health\.go|internal/server/api/api\.go|internal/server/web/site/frame\.go
      # Package terminal escapes logs, goldmark the manual, and package chart what it draws. The cookies
      # for flash messages, labels and requested runs contain nothing secret.
      - linters: [gosec]
        text: G203
        path: internal/server/web/(pages/runs/log|pages/manual/manual|view/words|view/message)\.go|test/harness/chart/chart\.go
      - linters: [gosec]
        text: G124
        path: internal/server/web/(site/flash|site/label|forms/requested)\.go
      # UUIDv5 is defined with SHA-1. IDs protect nothing.
      - linters: [gosec]
        text: G401|G505
        path: internal/core/run/run\.go
      # The browser library represents a tab as a context.
      - linters: [containedctx]
        path: (internal/server/web|test/e2e/login)/browser_test\.go
      # Prepared statements are closed with the writer or the query.
      - linters: [sqlclosecheck]
        path: internal/server/history/schema/statements\.go

      # These calls do not block.
      - linters: [noctx]
        text: net\.(Listen|LookupPort|Dial)
      - linters: [noctx]
        path: (^|/)(test|tools)/ # brokers outlive the call that starts them

      # Tests only handle the cases they are about, repeat words in their data,
      # can be long, and call helpers with the same arguments.
      - linters: [exhaustive, dupword, gocognit, gosec, unparam, noctx]
        path: _test\.go$

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false

formatters:
  enable: [gofumpt, goimports]
  settings:
    gofumpt:
      extra-rules: false
    goimports:
      local-prefixes: [github.com/belfry-cron/belfry]
