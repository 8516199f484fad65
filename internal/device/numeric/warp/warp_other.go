//go:build !amd64

package warp

func (*points) bicubicVectors() (done int)  { return 0 }
func (*points) bilinearVectors() (done int) { return 0 }
