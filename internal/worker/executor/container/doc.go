// Package container runs each attempt in a container of its own, through the Engine API of
// Docker or Podman on a unix socket. It reads no DOCKER_HOST and knows no default socket.
//
// An attempt is: pull the image if the engine lacks it, create, attach, start, wait, inspect,
// remove. A create or start whose answer is missing is never repeated, so that an attempt has
// at most one container that runs.
//
// Containers are children of the engine, not of the worker's keeper. They are found by their
// labels, and removed
//
//   - by Run, when the attempt has ended;
//   - by the executor's sweep, if the engine was away at that time;
//   - by the keeper, which calls Cleanup, if the worker has died;
//   - by the next executor of the same name and installation, if the keeper has died too.
//
// The package must never import Kafka or the worker, and the scheduler's program must never
// import the package.
package container
