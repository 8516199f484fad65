//go:build !linux

package testtier

func suitsTests(string) bool { return false }
