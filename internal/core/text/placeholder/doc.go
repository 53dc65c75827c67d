// Package placeholder fills values into texts such as "/orders/{timer_key}", for the calls and
// messages of jobs and for the bodies of notices. There are no expressions, and a value is never
// searched for further placeholders.
//
// The package is pure, and imports no package of Belfry.
package placeholder
