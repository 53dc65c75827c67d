// Package notices reads the notices that were sent about jobs and hosts, and asks how their delivery goes. Package notify in
// a server delivers them.
package notices
