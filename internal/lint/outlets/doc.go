// Package outlets holds no code: its tests list everything that may appear in
// metrics, progress events, logs, heartbeats and messages, and all that may write into a worker's sum.
package outlets
