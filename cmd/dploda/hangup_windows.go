package main

// onHangUp has nothing to do: Go reports a closed console as SIGTERM.
func onHangUp(func()) {}

func outputClosed() bool { return false }
