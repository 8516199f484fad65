// Package early is imported for its effect by a program that calls safeguard.Process. It has that call's
// restart happen before most other packages are initialised, which they would otherwise be twice.
package early
