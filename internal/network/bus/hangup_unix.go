//go:build linux || darwin

package bus

import (
	"net"
	"os"
	"strconv"
	"syscall"
)

// hangUp ends all TCP connections of this process to address, IP:PORT. Their owner
// sees that the other side has closed them. A file that is closed meanwhile does no
// harm: what is ended is looked up by its other end, and stays this process's.
func hangUp(address string) error {
	dir, err := os.Open("/dev/fd")
	if err != nil {
		return err
	}
	defer dir.Close()
	// On macOS, ReadDir would lstat each entry, which fails for a kqueue or a closed descriptor.
	names, err := dir.Readdirnames(0)
	if err != nil {
		return err
	}
	for _, name := range names {
		fd, err := strconv.Atoi(name)
		if err != nil {
			continue
		}
		peer, err := syscall.Getpeername(fd)
		if err != nil {
			continue // no connection
		}
		var there net.TCPAddr
		switch peer := peer.(type) {
		case *syscall.SockaddrInet4:
			there = net.TCPAddr{IP: peer.Addr[:], Port: peer.Port}
		case *syscall.SockaddrInet6:
			there = net.TCPAddr{IP: peer.Addr[:], Port: peer.Port}
		default:
			continue
		}
		if there.String() == address {
			_ = syscall.Shutdown(fd, syscall.SHUT_RDWR) // it may have ended by itself
		}
	}
	return nil
}
